/** Limits on the work that one workload causes at a time. */

/**
 * The maximum number of pods of one workload that a plan creates, or deletes, in one reconcile. It is also the batch
 * size of `inBursts`.
 */
export const burstReplicas = 500;

const podsCountedInMs = 20;
const maxRestMs = 250;

/**
 * Returns the pause between two reconciles, in milliseconds. Each reconcile reads all of a workload's pods, and each
 * pod change triggers a reconcile.
 */
export function restMsFor(pods: number): number {
  return Math.min(Math.floor(pods / podsCountedInMs), maxRestMs);
}

/** Runs `write` for all items, `burstReplicas` of them concurrently. After a failure, no further burst starts. */
export async function inBursts<T>(items: readonly T[], write: (item: T) => Promise<unknown>): Promise<void> {
  for (let done = 0; done < items.length; done += burstReplicas)
    await Promise.all(items.slice(done, done + burstReplicas).map((item) => write(item)));
}
