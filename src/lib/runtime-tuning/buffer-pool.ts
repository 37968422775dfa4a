/**
 * Reduces this thread's Buffer pool to 8 KiB. By default Node.js allocates small Buffers from a 64 KiB pool, and one
 * live Buffer retains its whole pool.
 */
export function useSmallPools(): void {
  Buffer.poolSize = 8 * 2 ** 10;
}
