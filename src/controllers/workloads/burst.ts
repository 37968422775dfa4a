/** Limits on the work that one workload causes at a time. */

/** Pods of one workload that are created, or deleted, in one pass. */
export const burstReplicas = 500;

const podsCountedInMs = 20;
const maxRestMs = 250;

/** The pause between two passes. Each pass reads all of a workload's pods, and each change of a pod asks for one. */
export function restMsFor(pods: number): number {
  return Math.min(Math.floor(pods / podsCountedInMs), maxRestMs);
}

/** Runs `write` for all items, a burst at a time. The first failure ends it. */
export async function inBursts<T>(items: readonly T[], write: (item: T) => Promise<unknown>): Promise<void> {
  for (let done = 0; done < items.length; done += burstReplicas)
    await Promise.all(items.slice(done, done + burstReplicas).map((item) => write(item)));
}
