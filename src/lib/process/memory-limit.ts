import { totalmem } from 'node:os';

/** The memory that this process may use: the limit of its cgroup, or all of the machine's. */
export function memoryLimitBytes(): number {
  // Without a limit, Node.js reports 0 or a huge number.
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}
