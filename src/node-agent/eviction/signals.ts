/** Reads the eviction signals from the host. */
import { fileSystemUsage } from '../stats/disk-usage.ts';
import { readMachineMemory, readProcesses } from '../stats/proc.ts';
import type { Signal } from './thresholds.ts';

/**
 * `imagePath` is a path on the image file system. If it is undefined or cannot be read, the `imagefs` signals are
 * omitted. `podMemoryBytes` is what the limit on all pods still allows; it counts if the host has more available.
 */
export async function readSignals(
  dataDir: string,
  imagePath: string | undefined,
  podMemoryBytes = Number.POSITIVE_INFINITY,
): Promise<Signal[]> {
  const [memory, disk, processes] = await Promise.all([readMachineMemory(), fileSystemUsage(dataDir), readProcesses()]);
  const images = imagePath === undefined ? undefined : await fileSystemUsage(imagePath).catch(() => undefined);
  const fileSystem = (name: 'nodefs' | 'imagefs', of: typeof disk): Signal[] => [
    { name: `${name}.available`, available: of.availableBytes, capacity: of.capacityBytes },
    { name: `${name}.inodesFree`, available: of.inodesFree, capacity: of.inodes },
  ];
  return [
    {
      name: 'memory.available',
      available: Math.min(memory.availableBytes, podMemoryBytes),
      capacity: memory.totalBytes,
    },
    ...fileSystem('nodefs', disk),
    ...(images ? fileSystem('imagefs', images) : []),
    { name: 'pid.available', available: processes.max - processes.current, capacity: processes.max },
  ];
}
