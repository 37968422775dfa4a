/** Sets up the enforcement of pod resources: the cgroup tree, the CPU policy and the container policy. */
import type { Logger } from '../../lib/logger.ts';
import { podsCgroup } from '../cgroups/cgroup-plan.ts';
import { createCgroups, type PodCgroups } from '../cgroups/cgroups.ts';
import { readCgroupFeatures } from '../cgroups/features.ts';
import type { AgentSettings } from '../config.ts';
import { createCpuManager } from '../cpus/cpu-manager.ts';
import type { NodePolicy } from '../pod/node-policy.ts';
import type { Machine } from './machine.ts';

export interface ResourceControlOptions {
  readonly settings: AgentSettings;
  readonly machine: Machine;
  readonly cgroupParent: string;
  readonly podPidsLimit: number;
  /** Whether an existing memory limit on all pods stays. */
  readonly keepsMemoryLimit?: boolean;
  /** The file that stores the CPU assignments of the static CPU policy. */
  readonly cpusFile: string;
  readonly logger: Logger;
}

/** @throws Error when the cgroups cannot be created, or the settings do not fit the machine */
export async function startResourceControl(
  options: ResourceControlOptions,
): Promise<{ cgroups: PodCgroups; policy: NodePolicy }> {
  const { settings, machine, cgroupParent: parent, podPidsLimit } = options;
  const { memoryBytes, hugePages = [] } = machine;
  const cpus = await createCpuManager({
    ...settings,
    file: options.cpusFile,
    reservedMilli: machine.reserved?.cpuMilli ?? 0,
  });
  const cgroups = await createCgroups({
    parent,
    podPidsLimit,
    nodeCpuMilli: machine.cpus * 1000,
    hugePages,
    keepsMemoryLimit: options.keepsMemoryLimit === true,
    hasExclusiveCpus: (podUid) => cpus?.hasExclusiveCpus(podUid) === true,
  });
  const features = readCgroupFeatures(podsCgroup(parent));
  const { defaultSeccompProfile = 'RuntimeDefault', swapBehavior = 'NoSwap', maxContainerRestartSeconds } = settings;
  if (swapBehavior === 'LimitedSwap' && !(features.isV2 && features.hasSwap))
    options.logger.warn('swapBehavior LimitedSwap has no effect: it needs cgroup v2 with swap accounting');
  const swapBytes = machine.info.swap?.capacity ?? 0;
  return {
    cgroups,
    policy: {
      defaultSeccompProfile,
      swapBehavior,
      maxContainerRestartSeconds,
      cgroups: features,
      memoryBytes,
      swapBytes,
      hugePages,
      cpus,
    },
  };
}
