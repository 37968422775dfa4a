/** @deprecated A released import path. src/lib/runtime-tuning tunes the runtime. */
export { useSmallPools } from './runtime-tuning/buffer-pool.ts';

/** Does nothing. It only tuned the garbage collector. */
export function countBuffersApart(): void {}

/** Does nothing. It only scheduled extra garbage collections. */
export function collectBuffers(_bytes: number, _intervalMs: number, _collect?: () => unknown): void {}

/** Does nothing. It only started a garbage collection. */
export async function collectInSteps(): Promise<void> {}
