import type { TypedObject } from '../types.ts';

/**
 * Returns the object without managedFields, for example to save memory in a cache. They are often the larger part of a
 * small object.
 */
export function withoutManagedFields<T extends TypedObject>(object: T): T {
  if (object.metadata?.managedFields === undefined) return object;
  const { managedFields: _, ...metadata } = object.metadata;
  return { ...object, metadata };
}
