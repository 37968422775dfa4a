/** A master's memory and disk usage, for pages that show the remaining capacity. */
import { statfs } from 'node:fs/promises';
import { totalmem } from 'node:os';

export interface MachineUse {
  /** The resident memory of the master's process. */
  readonly memoryBytes: number;
  readonly machineMemoryBytes: number;
  /** The space on the data directory's file system. Absent if it could not be read. */
  readonly disk?: { readonly freeBytes: number; readonly bytes: number };
}

export async function machineUse(dataDir: string): Promise<MachineUse> {
  const memory = { memoryBytes: process.memoryUsage.rss(), machineMemoryBytes: totalmem() };
  const found = await statfs(dataDir).catch(() => undefined);
  if (!found) return memory;
  const { blocks, bavail, bsize } = found;
  return { ...memory, disk: { freeBytes: bavail * bsize, bytes: blocks * bsize } };
}
