import type { NftSet } from './types.ts';

/** Yields all elements of a set, including those in its parts. */
export function* elementsOf({ elements, parts }: NftSet): Generator<readonly [string, string]> {
  yield* elements;
  for (const group of parts?.values() ?? []) for (const part of group.values()) yield* part;
}
