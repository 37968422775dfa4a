/**
 * Checks whether memory limits can be lowered while a pod runs. cgroup v2 kills processes until usage fits a new limit
 * (see `memory.max` in the kernel's cgroup-v2 document). Like kubelet, this refuses a limit that is not above the
 * current usage.
 */
import { podLimitsOf } from '../cgroups/cgroup-plan.ts';
import type { PodCgroups } from '../cgroups/cgroups.ts';
import type { WantedPod } from './types.ts';

export interface NewMemoryLimit {
  readonly id: string;
  readonly name: string;
  /** The new limit, or 0 for no limit. */
  readonly bytes: number;
}

/**
 * Checks the limits that are being lowered. `given` is the pod with its new resources.
 * @throws Error that names every lowered limit that is not above the current usage
 */
export async function checkMemoryRoom(
  given: WantedPod,
  containers: readonly NewMemoryLimit[],
  cgroups: Pick<PodCgroups, 'memoryLimit' | 'usage'>,
): Promise<void> {
  const problems: string[] = [];
  const check = async (what: string, wanted: number, id?: string) => {
    if (wanted === 0 || wanted >= ((await cgroups.memoryLimit(given, id)) ?? Number.POSITIVE_INFINITY)) return;
    const usage = await cgroups.usage(given, id);
    if (usage && usage.memoryBytes >= wanted)
      problems.push(`${what}: memory limit (${wanted}) below current usage (${usage.memoryBytes})`);
  };
  await check('the pod', podLimitsOf(given, 0).memoryBytes);
  for (const { id, name, bytes } of containers) await check(`container "${name}"`, bytes, id);
  if (problems.length > 0) throw new Error(`cannot decrease memory limits: ${problems.join(', ')}`);
}
