/**
 * Decodes parsed JSON into a custom resource. Metadata is decoded as ObjectMeta, and the rest is pruned to the schema.
 */
import { type Decoded, DecodeError } from '../schema/decode.ts';
import { jsonKind } from '../schema/go-type.ts';
import { coerceMetadata } from './schema/embedded.ts';
import { prune } from './schema/prune.ts';
import { isJsonObject, type StructuralSchema } from './schema/schema.ts';

/**
 * Returns the decoded object, which shares nothing with the input, and the paths of its unknown fields. @throws
 * DecodeError
 */
export function decodeCustomResource(value: unknown, schema: StructuralSchema): Decoded {
  if (!isJsonObject(value)) {
    throw new DecodeError(`json: cannot unmarshal ${jsonKind(value)} into Go value of type map[string]interface {}`);
  }
  const object = withoutUndefined(value) as Record<string, unknown>;
  const unknown: string[] = [];
  const resource = { ...schema, 'x-kubernetes-embedded-resource': true };
  coerceMetadata(object, resource, '', unknown);
  unknown.push(...prune(object, schema));
  return { value: object, unknownFields: unknown.sort() };
}

/** Returns a deep copy without undefined values, which in-process callers may pass but JSON cannot hold. */
function withoutUndefined(value: unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => withoutUndefined(item ?? null));
  if (value === null || typeof value !== 'object') return value;
  const copy: Record<string, unknown> = {};
  for (const [key, inner] of Object.entries(value)) {
    if (inner === undefined) continue;
    const copied = withoutUndefined(inner);
    if (key === '__proto__') {
      Object.defineProperty(copy, key, { value: copied, enumerable: true, configurable: true, writable: true });
    } else copy[key] = copied;
  }
  return copy;
}
