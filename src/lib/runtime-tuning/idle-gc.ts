/**
 * Collects garbage while the process is idle, if Node.js was started with `--expose-gc`. V8 usually starts a major
 * collection only after the heap has grown by some fraction, so a process that becomes idle can keep its garbage for
 * hours.
 */

/** The process counts as idle if it used at most this fraction of a core since the last call. */
const quietShare = 0.1;
/** The minimum heap growth that justifies a collection. */
const worthBytes = 2 * 2 ** 20;
/**
 * No collection runs if more data than this survived the last one, because a collection pauses the program for about a
 * millisecond per MiB of live data.
 */
const largestKeptBytes = 64 * 2 ** 20;
/** No collection runs if the heap, including garbage, is larger than this. */
const largestHeapBytes = 128 * 2 ** 20;

/** Returns a function to call periodically, which reports whether it ran a collection. */
export function quietCollector(): () => boolean {
  const collect = globalThis.gc;
  let cpu = process.cpuUsage();
  let lookedMs = performance.now();
  let keptBytes = 0;
  return () => {
    if (!collect) return false;
    const { user, system } = process.cpuUsage(cpu);
    const share = (user + system) / 1_000 / (performance.now() - lookedMs);
    cpu = process.cpuUsage();
    lookedMs = performance.now();
    const { heapUsed } = process.memoryUsage();
    // V8 may have run its own collection since the last call.
    keptBytes = Math.min(keptBytes, heapUsed);
    const isLarge = keptBytes > largestKeptBytes || heapUsed > largestHeapBytes;
    if (share > quietShare || isLarge || heapUsed < keptBytes + worthBytes) return false;
    collect();
    keptBytes = process.memoryUsage().heapUsed;
    return true;
  };
}
