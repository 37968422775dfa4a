/** The cgroup version, and whether the kernel can limit swap and huge pages. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface CgroupFeatures {
  readonly isV2: boolean;
  readonly hasSwap: boolean;
  readonly hasHugetlb: boolean;
}

/**
 * Detects the cgroup version and features. `folder` must be an existing cgroup with the memory controller, because the
 * v2 root cgroup has no limit files.
 */
export function readCgroupFeatures(folder: string, root = '/sys/fs/cgroup'): CgroupFeatures {
  const has = (...path: string[]) => existsSync(join(root, ...path));
  if (!has('cgroup.controllers'))
    return { isV2: false, hasSwap: has('memory/memory.memsw.limit_in_bytes'), hasHugetlb: has('hugetlb/cgroup.procs') };
  const controllers = readFileSync(join(root, 'cgroup.controllers'), 'utf8').split(/\s/);
  return { isV2: true, hasSwap: has(folder, 'memory.swap.max'), hasHugetlb: controllers.includes('hugetlb') };
}
