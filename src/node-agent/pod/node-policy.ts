/** Pure functions that apply the node's settings and kernel features to a container's spec. */
import type { Container } from '../../api/generated/types/core-v1.ts';
import { podRequests, toResources } from '../../api/meta/pod-resources.ts';
import type { CgroupFeatures } from '../cgroups/features.ts';
import type { CpuManager } from '../cpus/cpu-manager.ts';
import { isCritical } from '../eviction/rank.ts';
import { type HugePagePool, hugePageLimits } from '../node/huge-pages.ts';
import type { ContainerResources, ContainerSecurity } from '../runtime/runtime.ts';
import { bytes, podQos } from './qos.ts';
import type { WantedPod } from './types.ts';

export interface PolicySettings {
  /** The seccomp profile of containers that name none. Default RuntimeDefault. */
  readonly defaultSeccompProfile?: 'RuntimeDefault' | 'Unconfined';
  /** Default NoSwap. */
  readonly swapBehavior?: 'NoSwap' | 'LimitedSwap';
  /** Caps the back-off between restarts. Default 300. */
  readonly maxContainerRestartSeconds?: number | undefined;
}

export interface NodePolicy extends PolicySettings {
  readonly cgroups: CgroupFeatures;
  readonly memoryBytes: number;
  readonly swapBytes: number;
  readonly hugePages: readonly HugePagePool[];
  /** The CPU manager. If absent, the agent does not restrict containers to a set of CPUs. */
  readonly cpus?: CpuManager | undefined;
}

/** Adds the node's policy to `resources`, which are derived from the pod's spec alone. */
export function resourcesOnNode(
  resources: ContainerResources,
  pod: WantedPod,
  container: Container,
  policy: NodePolicy | undefined,
): ContainerResources {
  if (!policy) return resources;
  const { uid } = pod.metadata;
  return {
    ...resources,
    ...swapLimit(resources, pod, container, policy),
    ...hugePages(pod, container, policy),
    ...(policy.cpus && { cpus: policy.cpus.cpusOf(uid, container.name) }),
    // A container with exclusive CPUs gets no CPU quota: it cannot use other CPUs, so a quota would only throttle it.
    ...(policy.cpus?.ofContainer(uid, container.name).length && { cpuQuotaUs: 0 }),
  };
}

export function securityOnNode(
  security: ContainerSecurity,
  { spec }: WantedPod,
  { securityContext: own }: Container,
  policy: PolicySettings | undefined,
): ContainerSecurity {
  const seLinux = own?.seLinuxOptions ?? spec.securityContext?.seLinuxOptions;
  const hasProfile = (own?.seccompProfile ?? spec.securityContext?.seccompProfile) !== undefined;
  return {
    ...security,
    ...(seLinux && { seLinux }),
    ...(!hasProfile && { seccomp: { type: policy?.defaultSeccompProfile ?? 'RuntimeDefault' } }),
  };
}

/**
 * Returns the container's swap limit. cgroup v1 limits only the sum of memory and swap, so there a container without a
 * memory limit can still use swap.
 */
function swapLimit({ memoryLimitBytes }: ContainerResources, pod: WantedPod, container: Container, policy: NodePolicy) {
  if (!policy.cgroups.hasSwap) return {};
  if (!policy.cgroups.isV2) return memoryLimitBytes > 0 ? { memoryAndSwapBytes: memoryLimitBytes } : {};
  return { unified: { 'memory.swap.max': String(swapShare(pod, container, policy)) } };
}

/**
 * Returns the container's swap in bytes. Under LimitedSwap, a Burstable container's share of swap equals its memory
 * request's share of the node's memory. Critical pods, containers whose memory request equals their limit, and all
 * other QoS classes get none.
 */
function swapShare(pod: WantedPod, { resources }: Container, policy: NodePolicy): number {
  if (policy.swapBehavior !== 'LimitedSwap' || podQos(pod) !== 'Burstable' || isCritical(pod)) return 0;
  const request = bytes(resources?.requests?.memory);
  if (request === bytes(resources?.limits?.memory)) return 0;
  return Math.floor(Math.min(1, request / policy.memoryBytes) * policy.swapBytes);
}

/**
 * Returns the container's huge page limits. If the pod requests no huge pages, returns none, because the pod's cgroup
 * already limits its containers.
 */
function hugePages({ spec }: WantedPod, { resources }: Container, policy: NodePolicy) {
  if (!policy.cgroups.hasHugetlb) return {};
  const requests = podRequests(spec);
  if (!policy.hugePages.some(({ resource }) => requests.get(resource))) return {};
  const limits = toResources({ ...spec.resources?.limits, ...resources?.limits });
  return { hugePageLimits: hugePageLimits(policy.hugePages, limits) };
}
