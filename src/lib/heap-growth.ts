/**
 * Members look for old garbage when their heap has grown by 40 %, which keeps them small. On the heap of thousands of nodes that takes a second of
 * processor time, every other second while pods come and go. Such a heap may double instead. bench/README.md has the figures.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

const option = '--heap-growing-percent=';
const largeHeapPercent = 100;
/** With its garbage. A master of a few hundred nodes stays below. */
const largeHeapBytes = 160 * 2 ** 20;
const lookMs = 1_000;

/** The option for a heap of this size, where the process was started with `usual`. */
export function growthOption(usual: string, heapBytes: number): string {
  const isWider = heapBytes > largeHeapBytes && Number(usual.slice(option.length)) < largeHeapPercent;
  return isWider ? `${option}${largeHeapPercent}` : usual;
}

/** For as long as the process runs. Without the option V8 decides by itself. */
export function letLargeHeapGrow(): void {
  const usual = process.execArgv.findLast((argument) => argument.startsWith(option));
  if (usual === undefined) return;
  let current = usual;
  setInterval(() => {
    const wanted = growthOption(usual, getHeapStatistics().used_heap_size);
    if (wanted !== current) setFlagsFromString(wanted);
    current = wanted;
  }, lookMs).unref();
}
