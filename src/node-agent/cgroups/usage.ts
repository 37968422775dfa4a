/** A cgroup's resource usage, read from the cgroup v1 or v2 files. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

export interface CgroupUsage {
  readonly cpuNs: number;
  readonly memoryBytes: number;
  /** Memory usage minus inactive file pages. Eviction and `kubectl top` use this figure. */
  readonly workingSetBytes: number;
  readonly rssBytes: number;
  readonly swapBytes: number;
  readonly pageFaults: number;
  readonly majorPageFaults: number;
  readonly processes: number;
  /** The page cache, which the kernel can reclaim. */
  readonly cacheBytes: number;
  /** The number of CFS periods with runnable tasks, and the number that were throttled. Zero without a CPU limit. */
  readonly cpuPeriods: number;
  readonly throttledPeriods: number;
  readonly throttledNs: number;
  readonly disks: readonly DiskTraffic[];
}

export interface DiskTraffic {
  /** `MAJOR:MINOR`. */
  readonly device: string;
  readonly readBytes: number;
  readonly writtenBytes: number;
  readonly reads: number;
  readonly writes: number;
}

/**
 * Returns undefined if the cgroup or one of its required files does not exist. `root` is the mount point of the cgroup
 * hierarchies.
 */
export async function readCgroupUsage(root: string, isV2: boolean, folder: string): Promise<CgroupUsage | undefined> {
  try {
    return isV2 ? await readV2(join(root, folder)) : await readV1(root, folder);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // The cgroup does not exist, lacks a controller, or was removed during the read.
    if (code === 'ENOENT' || code === 'ENODEV') return undefined;
    throw error;
  }
}

async function readV1(root: string, folder: string): Promise<CgroupUsage> {
  const memory = join(root, 'memory', folder);
  const blkio = join(root, 'blkio', folder);
  const [cpu, periods, usage, stat, pids, bytes, operations] = await Promise.all([
    readNumber(join(root, 'cpuacct', folder, 'cpuacct.usage')),
    readFields(join(root, 'cpu', folder, 'cpu.stat')).catch(none),
    readNumber(join(memory, 'memory.usage_in_bytes')),
    readFields(join(memory, 'memory.stat')),
    readNumber(join(root, 'pids', folder, 'pids.current')),
    readFile(join(blkio, 'blkio.throttle.io_service_bytes'), 'utf8').catch(() => ''),
    readFile(join(blkio, 'blkio.throttle.io_serviced'), 'utf8').catch(() => ''),
  ]);
  return {
    cpuNs: cpu,
    memoryBytes: usage,
    workingSetBytes: Math.max(0, usage - (stat.get('total_inactive_file') ?? 0)),
    rssBytes: stat.get('total_rss') ?? 0,
    swapBytes: stat.get('total_swap') ?? 0,
    pageFaults: stat.get('total_pgfault') ?? 0,
    majorPageFaults: stat.get('total_pgmajfault') ?? 0,
    processes: pids,
    cacheBytes: stat.get('total_cache') ?? 0,
    cpuPeriods: periods.get('nr_periods') ?? 0,
    throttledPeriods: periods.get('nr_throttled') ?? 0,
    throttledNs: periods.get('throttled_time') ?? 0,
    disks: diskTrafficV1(bytes, operations),
  };
}

async function readV2(folder: string): Promise<CgroupUsage> {
  const [cpu, usage, stat, swap, pids, io] = await Promise.all([
    readFields(join(folder, 'cpu.stat')),
    readNumber(join(folder, 'memory.current')),
    readFields(join(folder, 'memory.stat')),
    readNumber(join(folder, 'memory.swap.current')).catch(() => 0),
    readNumber(join(folder, 'pids.current')),
    readFile(join(folder, 'io.stat'), 'utf8').catch(() => ''),
  ]);
  return {
    cpuNs: (cpu.get('usage_usec') ?? 0) * 1000,
    memoryBytes: usage,
    workingSetBytes: Math.max(0, usage - (stat.get('inactive_file') ?? 0)),
    rssBytes: stat.get('anon') ?? 0,
    swapBytes: swap,
    pageFaults: stat.get('pgfault') ?? 0,
    majorPageFaults: stat.get('pgmajfault') ?? 0,
    processes: pids,
    cacheBytes: stat.get('file') ?? 0,
    cpuPeriods: cpu.get('nr_periods') ?? 0,
    throttledPeriods: cpu.get('nr_throttled') ?? 0,
    throttledNs: (cpu.get('throttled_usec') ?? 0) * 1000,
    disks: diskTrafficV2(io),
  };
}

/**
 * Returns a memory cgroup's usage with and without the file cache, active or not, which `MemAvailable` also counts as
 * free. Shared memory and locked pages are not on the kernel's file lists, so they count as used.
 */
export async function readMemoryUsage(
  directory: string,
  isV2: boolean,
): Promise<{ memoryBytes: number; unreclaimableBytes: number }> {
  const [memoryBytes, stat] = await Promise.all([
    readNumber(join(directory, isV2 ? 'memory.current' : 'memory.usage_in_bytes')),
    readFields(join(directory, 'memory.stat')),
  ]);
  const field = (name: string) => stat.get(isV2 ? name : `total_${name}`) ?? 0;
  return { memoryBytes, unreclaimableBytes: Math.max(0, memoryBytes - field('active_file') - field('inactive_file')) };
}

/** Parses two blkio files, whose lines look like `8:0 Read 4096`. */
function diskTrafficV1(bytes: string, operations: string): DiskTraffic[] {
  const found = new Map<string, { -readonly [K in keyof DiskTraffic]: DiskTraffic[K] }>();
  const note = (text: string, read: 'readBytes' | 'reads', write: 'writtenBytes' | 'writes') => {
    for (const [, device = '', kind, value] of text.matchAll(/^(\d+:\d+) (Read|Write) (\d+)$/gm)) {
      const disk = found.get(device) ?? { device, readBytes: 0, writtenBytes: 0, reads: 0, writes: 0 };
      disk[kind === 'Read' ? read : write] = Number(value);
      found.set(device, disk);
    }
  };
  note(bytes, 'readBytes', 'writtenBytes');
  note(operations, 'reads', 'writes');
  return [...found.values()];
}

/** Parses `io.stat`, whose lines look like `8:0 rbytes=1 wbytes=2 rios=3 wios=4 dbytes=0 dios=0`. */
function diskTrafficV2(text: string): DiskTraffic[] {
  return text.split('\n').flatMap((line) => {
    const [device = '', ...pairs] = line.split(' ');
    if (!device.includes(':')) return [];
    const fields = new Map(pairs.map((pair) => pair.split('=') as [string, string]));
    const of = (name: string) => Number(fields.get(name) ?? 0);
    return [{ device, readBytes: of('rbytes'), writtenBytes: of('wbytes'), reads: of('rios'), writes: of('wios') }];
  });
}

const none = () => new Map<string, number>();

/** Returns the cumulative CPU time of the whole host. */
export async function readMachineCpuNs(root: string, isV2: boolean): Promise<number> {
  if (isV2) return ((await readFields(join(root, 'cpu.stat'))).get('usage_usec') ?? 0) * 1000;
  return readNumber(join(root, 'cpuacct/cpuacct.usage'));
}

async function readNumber(path: string): Promise<number> {
  return Number((await readFile(path, 'utf8')).trim());
}

/** Parses a file with a name and a number on each line. */
async function readFields(path: string): Promise<Map<string, number>> {
  const lines = (await readFile(path, 'utf8')).trim().split('\n');
  return new Map(lines.map((line) => [line.slice(0, line.indexOf(' ')), Number(line.slice(line.indexOf(' ') + 1))]));
}
