import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import type { ApiClient, ListOptions } from '../client/types.ts';
import { sleep } from '../lib/async/sleep.ts';
import { retrying } from './retry.ts';

const relistDelayMs = 500;

/**
 * Watches the selected objects of one namespace until `isReached` accepts them.
 * @returns false after the timeout
 * @throws what `isReached` throws, the error of a failed list, or the reason of the selection's signal
 */
export async function waitFor<T extends TypedObject>(
  client: Pick<ApiClient, 'list' | 'watch'>,
  resource: GroupVersionResource,
  selection: ListOptions,
  timeoutMs: number,
  isReached: (objects: T[]) => boolean,
): Promise<boolean> {
  const signal = AbortSignal.any([AbortSignal.timeout(timeoutMs), ...(selection.signal ? [selection.signal] : [])]);
  while (!signal.aborted) {
    const { items, resourceVersion } = await retrying(() => client.list<T>(resource, selection));
    const objects = new Map(items.map((object) => [object.metadata?.name, object]));
    if (isReached(items)) return true;
    for await (const event of untilBroken(client.watch<T>(resource, { ...selection, resourceVersion, signal }))) {
      if (event.type === 'BOOKMARK' || event.type === 'ERROR') continue;
      if (event.type === 'DELETED') objects.delete(event.object.metadata?.name);
      else objects.set(event.object.metadata?.name, event.object);
      if (isReached([...objects.values()])) return true;
    }
    await sleep(relistDelayMs);
  }
  selection.signal?.throwIfAborted();
  return false;
}

async function* untilBroken<T>(events: AsyncIterable<T>): AsyncIterable<T> {
  try {
    yield* events;
  } catch {
    // Ignore a failed watch. The caller lists again, and then either starts a new watch or reports the failure.
  }
}
