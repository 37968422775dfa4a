/**
 * V8 adds the buffers that a thread has used since its last full collection to a heap that may be small, and compares that with a limit that goes by the
 * heap alone. A thread with little on its heap through which much data passes (here: Raft's) is then collected in full several times a second, tens of
 * milliseconds each on a busy machine: long enough for its peers to miss a heartbeat. bench/README.md has the figures.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { measureMemory } from 'node:vm';

/** V8 has had the option since. */
const sinceVersion = 14;
/** A collection stops the thread for about a millisecond per MiB. V8 looks through a larger heap in small steps, and later. */
const largestHeapBytes = 112 * 2 ** 20;

/**
 * Buffers have a limit of their own, in all threads of this process, and threads that start from now on have room for what passes through them before
 * their heap counts as grown. To be called at the start of the process: one option alone does not help reliably.
 */
export function countBuffersApart(): void {
  if (Number.parseInt(process.versions.v8, 10) < sinceVersion) return;
  setFlagsFromString('--external-memory-accounted-in-global-limit');
  setFlagsFromString('--initial-old-space-size=48');
  // Of each half, in MiB: little of what they make lives longer than a message, and buffers are elsewhere.
  setFlagsFromString('--max-semi-space-size=1');
}

/** Node.js cuts small Buffers out of a pool of 64 KiB, and one that is still needed keeps all of it. Of this thread; smaller pools keep less. */
export function useSmallPools(): void {
  Buffer.poolSize = 8 * 2 ** 10;
}

/**
 * Has this thread collected in full when `bytes` of buffers have come since the last time, at most at every other look (`intervalMs`). For threads through
 * which data passes that others wait for: by the time it is garbage it is old, and V8 looks for old garbage when there is a lot of it. The default
 * `collect` stops the thread meanwhile, and needs `--expose-gc`.
 */
export function collectBuffers(
  bytes: number,
  intervalMs: number,
  collect: (() => unknown) | undefined = globalThis.gc,
): void {
  if (!collect) return;
  let keptBytes = Infinity;
  let isCollecting = false;
  let hasJustCollected = false;
  setInterval(async () => {
    if (isCollecting) return;
    const { external_memory: now, used_heap_size: heapBytes } = getHeapStatistics();
    // Other threads free what a collection has found, so what it has left is seen at the next look.
    keptBytes = Math.min(keptBytes, now);
    const isDue = !hasJustCollected && now - keptBytes >= bytes && heapBytes <= largestHeapBytes;
    hasJustCollected = isDue;
    if (!isDue) return;
    // But a burst may come before that look, and its garbage must not count as kept: what is kept may grow only bit by bit.
    keptBytes += (now - keptBytes) / 4;
    isCollecting = true;
    await collect();
    isCollecting = false;
  }, intervalMs).unref();
}

/**
 * A full collection beside which the thread goes on: `gc()` stops a master for 50 ms, and for 400 on a machine that is short of processor time. To ask
 * for a measurement is the only way to begin one.
 */
export async function collectInSteps(): Promise<void> {
  await measureMemory({ execution: 'eager' });
}
