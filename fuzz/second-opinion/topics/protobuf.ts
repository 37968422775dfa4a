/**
 * Checks the protobuf encoding of the built-in kinds that have one, except those in `elsewhere`. Go must decode
 * Trimast's bytes like its own, and Trimast must decode Go's bytes to the original object.
 */
import { decodeProtobuf } from '../../../src/api/codec/protobuf/decode.ts';
import { encodeProtobuf } from '../../../src/api/codec/protobuf/encode.ts';
import { hasProtobufForm } from '../../../src/api/codec/protobuf/messages.ts';
import { createKindRegistry } from '../../../src/api/registry.ts';
import { builtInSchemas } from '../../../src/api/schema/schema.ts';
import { apiVersionOf } from '../../../src/api/types.ts';
import { fittingValue, type Json, typedObject, withoutEmpty } from '../objects.ts';
import type { Topic } from '../types.ts';

const schemas = builtInSchemas();
/** These groups are skipped, because their types are in other Go modules. */
const elsewhere = ['apiextensions.k8s.io', 'apiregistration.k8s.io'];
const definitions = createKindRegistry().definitions.filter(
  ({ schema, group }) => hasProtobufForm(schema) && !elsewhere.includes(group),
);

interface Opinion {
  readonly bytes: string;
  readonly same: boolean;
  readonly json: Json;
  readonly read: Json;
}

export const protobufs: Topic<Json> = {
  name: 'protobuf',
  make(prng) {
    const definition = prng.pick(definitions);
    const head = { apiVersion: apiVersionOf(definition), kind: definition.kind };
    const options = { likely: 0.35, complete: true };
    return { ...head, ...(fittingValue(prng, { $ref: definition.schema }, options) as Json) };
  },
  answer: (object) => ({ same: true, object: withoutEmpty(typedObject(object)) }),
  question: (object) => ({ object, bytes: encodeProtobuf(schemas, typedObject(object)).toString('base64') }),
  opinion(value) {
    const { bytes, same, json, read } = value as Opinion;
    if (!same) return { same, json, read };
    return { same, object: withoutEmpty(typedObject(decodeProtobuf(schemas, Buffer.from(bytes, 'base64')) as Json)) };
  },
};
