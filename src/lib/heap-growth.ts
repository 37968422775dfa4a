/** @deprecated A released import path. src/lib/runtime-tuning tunes the runtime. */
const option = '--heap-growing-percent=';
const largeHeapPercent = 100;
const largeHeapBytes = 160 * 2 ** 20;

/** Returns the V8 option for a heap of this size, in a process that was started with the option `usual`. */
export function growthOption(usual: string, heapBytes: number): string {
  const isWider = heapBytes > largeHeapBytes && Number(usual.slice(option.length)) < largeHeapPercent;
  return isWider ? `${option}${largeHeapPercent}` : usual;
}

/** Does nothing. It only tuned the garbage collector. */
export function letLargeHeapGrow(): void {}
