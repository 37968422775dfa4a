/**
 * Converts the result of a webhook or mutating policy back from the API version that it saw, and writes the result into
 * the request.
 */
import { isDeepStrictEqual } from 'node:util';
import { decodeValue } from '../../api/codec/body.ts';
import type { ResourceDefinition } from '../../api/definition.ts';
import type { SchemaSet } from '../../api/schema/schema.ts';
import { apiVersionOf, type KubernetesObject } from '../../api/types.ts';
import { toStored } from '../served-form.ts';
import { asVersion } from './matching/rules.ts';
import { converted } from './matching/versions.ts';
import { replaceContents } from './replace-contents.ts';
import type { AdmissionRequest } from './types.ts';

/**
 * Decodes a mutated object against its schema, or returns it unchanged if the request's kind has none. Unknown fields
 * are dropped, or rejected with `Strict`.
 *
 * @throws ApiError BadRequest if the value is not a valid object of the kind
 */
export function decodeChanged(
  schemas: SchemaSet,
  { kind }: AdmissionRequest,
  as: ResourceDefinition,
  value: unknown,
  fieldValidation: 'Ignore' | 'Strict' = 'Ignore',
): KubernetesObject {
  const own = kind ?? as;
  const schema = kind ? schemas.definitionOfKind(apiVersionOf(kind), kind.kind) : as.schema;
  if (schema === undefined) return value as KubernetesObject;
  return decodeValue(schemas, { ...own, schema }, { value, duplicates: [] }, { fieldValidation });
}

/**
 * Replaces the contents of the request's object with `changed`, which is first converted to the stored version and
 * defaulted unless the request has its own `kind`. Returns whether the object changed.
 *
 * @throws ApiError if a conversion fails
 */
export async function putBack(
  { object, definition, kind }: AdmissionRequest,
  as: ResourceDefinition,
  changed: KubernetesObject,
): Promise<boolean> {
  let result = changed;
  if (!kind) {
    const back = definition.custom ? await converted(changed, definition) : asVersion(changed, as, definition)!;
    result = toStored(definition, back);
    definition.strategy.setDefaults?.(result);
  }
  if (!object || isDeepStrictEqual(result, object)) return false;
  replaceContents(object, result);
  return true;
}
