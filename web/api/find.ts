/** Searches objects of all kinds that the user may list, by a substring of their name. */
import { getJson } from './call.ts';

export interface FoundObject {
  /** The object's `Kind.id`. */
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

/** @throws Failure */
export async function findByName(text: string, signal?: AbortSignal): Promise<readonly FoundObject[]> {
  const path = `/ui/objects?${new URLSearchParams({ name: text })}`;
  return (await getJson<{ objects: FoundObject[] }>(path, signal ? { signal } : {})).objects;
}
