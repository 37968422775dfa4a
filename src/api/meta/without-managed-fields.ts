import type { TypedObject } from '../types.ts';

/** Strips managedFields before an object is cached. They are often the larger part of a small object. */
export function withoutManagedFields<T extends TypedObject>(object: T): T {
  if (object.metadata?.managedFields === undefined) return object;
  const { managedFields: _, ...metadata } = object.metadata;
  return { ...object, metadata };
}
