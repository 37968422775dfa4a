import { totalmem } from 'node:os';

/**
 * Returns the memory that this process may use: its cgroup's limit or the machine's total memory, whichever is lower.
 */
export function memoryLimitBytes(): number {
  // Without a limit, Node.js reports 0 or a huge number.
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}
