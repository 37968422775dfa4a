/**
 * Node.js cuts small Buffers out of a 64 KiB pool, and one live Buffer retains its whole pool. Applies to this thread.
 */
export function useSmallPools(): void {
  Buffer.poolSize = 8 * 2 ** 10;
}
