import { randomFillSync } from 'node:crypto';

const poolBytes = 4_096;

/**
 * Returns a source of pooled random bytes, because a system call for a few bytes costs as much as encrypting a Secret.
 * No byte is returned twice.
 */
export function randomPool(): (size: number) => Uint8Array {
  const pool = Buffer.alloc(poolBytes);
  let used = poolBytes;
  return (size) => {
    if (used + size > poolBytes) {
      randomFillSync(pool);
      used = 0;
    }
    const bytes = Uint8Array.prototype.slice.call(pool, used, used + size);
    used += size;
    return bytes;
  };
}
