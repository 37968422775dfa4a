/**
 * Merges a configuration into an object without tracking ownership, as mutating admission policies do. No field gets an
 * owner or is pruned. Atomic lists, maps and structs in declared fields are rejected, because replacing one would
 * unintentionally drop the rest of its content.
 */
import { type FieldType, typeOfValue } from './field-type.ts';
import { mergeApplied } from './merge.ts';
import { listErrors, validateApplied } from './validate.ts';
import { isMap, type JsonMap } from './values.ts';

/** Thrown if the configuration does not match the object's type, or sets an atomic list, map or struct. */
export class MergeError extends Error {}

/**
 * Mutates neither argument, but the result shares parts with both.
 *
 * @throws MergeError worded as in Kubernetes
 */
export function mergeUnowned(type: FieldType, object: JsonMap, configuration: JsonMap): JsonMap {
  const errors = validateApplied(type, configuration);
  if (errors.length > 0) {
    throw new MergeError(`failed to convert patch object to typed object: ${listErrors(errors)}`);
  }
  const atomic = atomicPaths(type, configuration, '');
  if (atomic.length > 0) {
    throw new MergeError(
      `invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: ${atomic.join(', ')}`,
    );
  }
  return mergeApplied(type, object, configuration) as JsonMap;
}

function atomicPaths(type: FieldType, value: unknown, path: string): string[] {
  const actual = typeOfValue(type, value);
  if (actual.kind === 'list' && Array.isArray(value)) {
    const below = value.flatMap((item, index) => atomicPaths(actual.element, item, `${path}[${index}]`));
    return actual.mode === 'atomic' ? [path, ...below] : below;
  }
  if (actual.kind !== 'map' || !isMap(value)) return [];
  const below = Object.entries(value).flatMap(([name, inner]) => {
    const field = actual.fields.get(name);
    // Like Kubernetes, check only declared fields and not the values of free-form maps.
    return field ? atomicPaths(field.type, inner, `${path}.${name}`) : [];
  });
  return actual.atomic ? [path, ...below] : below;
}
