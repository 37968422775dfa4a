import type { GroupVersionResource } from '../../api/types.ts';
import type { Harness } from './harness.ts';

/** Fills the cache with the current state, and withholds all later changes. */
export async function freezeCache({ client, context }: Harness, resource: GroupVersionResource): Promise<void> {
  await context.informers.of(resource).synced;
  // Let the watch start first. A watch that starts on an empty store would report everything that was added meanwhile.
  await client.idle(2);
  client.holdWatches(resource);
}

/** Like {@link freezeCache}, but the cache catches up when a controller waits for it, as it does in a master. */
export async function delayCache(harness: Harness, resource: GroupVersionResource): Promise<void> {
  await freezeCache(harness, resource);
  harness.context.informers.of(resource).reach = async () => {
    harness.client.releaseWatches();
    await harness.client.idle(3);
    return 'reached';
  };
}
