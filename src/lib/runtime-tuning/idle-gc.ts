/**
 * V8 looks for old garbage when the heap has grown by a share of what it was. A program that has worked and then has little to do does not get there for
 * hours and keeps its garbage. This collects it in a quiet moment, where Node.js was started with `--expose-gc`.
 */

/** Of one core, since the last call: above it there is work that must not wait. */
const quietShare = 0.1;
/** Less is not worth the time. */
const worthBytes = 2 * 2 ** 20;
/** A collection stops the program for about a millisecond per MiB that stays. */
const largestKeptBytes = 64 * 2 ** 20;
/** With its garbage. */
const largestHeapBytes = 128 * 2 ** 20;

/** To be called now and then; returns whether it has collected. */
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
    // V8 has collected meanwhile.
    keptBytes = Math.min(keptBytes, heapUsed);
    const isLarge = keptBytes > largestKeptBytes || heapUsed > largestHeapBytes;
    if (share > quietShare || isLarge || heapUsed < keptBytes + worthBytes) return false;
    collect();
    keptBytes = process.memoryUsage().heapUsed;
    return true;
  };
}
