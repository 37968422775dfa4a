/** The machine's pools of huge pages, which the administrator sets up before the agent starts. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { canonicalQuantity } from '../../api/meta/quantity.ts';

export interface HugePagePool {
  /** The resource name, such as `hugepages-2Mi`. */
  readonly resource: string;
  /** The page size as cgroup file names spell it, such as `2MB`. */
  readonly cgroupSize: string;
  readonly totalBytes: number;
}

/** Returns one pool for each page size of the kernel, including empty pools. */
export async function readHugePages(root = '/sys/kernel/mm/hugepages'): Promise<HugePagePool[]> {
  const pools: HugePagePool[] = [];
  for (const name of (await readdir(root).catch(() => [])).sort()) {
    const sizeKib = Number(/^hugepages-(\d+)kB$/.exec(name)?.[1]);
    if (!sizeKib) continue;
    const pages = Number(await readFile(join(root, name, 'nr_hugepages'), 'utf8'));
    const size = canonicalQuantity(`${sizeKib}Ki`);
    pools.push({
      resource: `hugepages-${size}`,
      cgroupSize: size.replace('i', 'B'),
      totalBytes: pages * sizeKib * 1024,
    });
  }
  return pools;
}

/** Returns the pools as resources for the node's capacity and allocatable. */
export function hugePageResources(pools: readonly HugePagePool[] = []): Record<string, string> {
  return Object.fromEntries(
    pools.map(({ resource, totalBytes }) => [resource, canonicalQuantity(`${totalBytes / 1024}Ki`)]),
  );
}

/** Returns the limit in bytes for each `cgroupSize`. A size that is missing from `amounts` is limited to 0. */
export function hugePageLimits(
  pools: readonly HugePagePool[],
  amounts: ReadonlyMap<string, number>,
): Record<string, number> {
  return Object.fromEntries(pools.map(({ resource, cgroupSize }) => [cgroupSize, amounts.get(resource) ?? 0]));
}
