/**
 * Computes each pod's cgroup path and limits, with the same layout as kubelet. Pure.
 *
 *   PARENT/kubepods                      all pods
 *   PARENT/kubepods/podUID               Guaranteed
 *   PARENT/kubepods/burstable/podUID     the class's CPU shares are the sum of its pods' requests
 *   PARENT/kubepods/besteffort/podUID    the class has the minimum CPU shares
 *
 * The runtime creates a cgroup for each container below its pod's, named after the container ID.
 */
import { podLimits, podRequests } from '../../api/meta/pod-resources.ts';
import { cpuQuotaUs, cpuShares, podQos } from '../pod/qos.ts';
import type { WantedPod } from '../pod/types.ts';

/** The limits of one cgroup. */
export interface CgroupLimits {
  readonly cpuShares: number;
  /** Microseconds per 100 ms; 0 = no limit. */
  readonly cpuQuotaUs: number;
  /** 0 = no limit. */
  readonly memoryBytes: number;
  /** 0 = no limit. */
  readonly pids: number;
}

const FOLDER = 'kubepods';
const POD_PREFIX = 'pod';

export function podsCgroup(parent: string): string {
  return `${parent}/${FOLDER}`;
}

export function classCgroup(parent: string, name: 'Burstable' | 'BestEffort'): string {
  return `${podsCgroup(parent)}/${name.toLowerCase()}`;
}

export function podCgroup(parent: string, pod: WantedPod): string {
  const name = podQos(pod);
  const above = name === 'Guaranteed' ? podsCgroup(parent) : classCgroup(parent, name);
  return `${above}/${POD_PREFIX}${pod.metadata.uid}`;
}

/** Returns the pod UID in a cgroup directory's name, or undefined if the name lacks the pod prefix. */
export function podOfCgroup(folderName: string): string | undefined {
  return folderName.startsWith(POD_PREFIX) ? folderName.slice(POD_PREFIX.length) : undefined;
}

/**
 * The pod gets a CPU or memory limit only if it has a pod-level limit or all its containers have one. Otherwise it may
 * use the whole node.
 */
export function podLimitsOf(pod: WantedPod, maxPids: number): CgroupLimits {
  const requests = podRequests(pod.spec);
  const limits = podLimits(pod.spec);
  const { initContainers = [], containers, resources } = pod.spec;
  const isLimited = (name: string) =>
    resources?.limits?.[name] !== undefined ||
    [...initContainers, ...containers].every((container) => container.resources?.limits?.[name] !== undefined);
  const isBestEffort = podQos(pod) === 'BestEffort';
  return {
    cpuShares: cpuShares(isBestEffort ? 0 : (requests.get('cpu') ?? 0)),
    cpuQuotaUs: isLimited('cpu') ? cpuQuotaUs(limits.get('cpu') ?? 0) : 0,
    memoryBytes: isLimited('memory') ? (limits.get('memory') ?? 0) : 0,
    pids: maxPids,
  };
}

/** Returns the larger of each limit in `a` and `b`, for use while containers are resized one at a time. */
export function largerLimits(a: CgroupLimits, b: CgroupLimits): CgroupLimits {
  const larger = (one: number, other: number) => (one === 0 || other === 0 ? 0 : Math.max(one, other));
  return {
    cpuShares: Math.max(a.cpuShares, b.cpuShares),
    cpuQuotaUs: larger(a.cpuQuotaUs, b.cpuQuotaUs),
    memoryBytes: larger(a.memoryBytes, b.memoryBytes),
    pids: larger(a.pids, b.pids),
  };
}

/**
 * Converts cgroup v1 CPU shares (2 to 262144) to a v2 weight (1 to 10000), as runc does since 1.3.2. The default of
 * 1024 maps to the default of 100, which matters because pods compete with system services.
 */
export function cpuWeight(shares: number): number {
  if (shares <= 2) return 1;
  if (shares >= 262_144) return 10_000;
  const exponent = Math.log2(shares);
  return Math.ceil(10 ** ((exponent * exponent + 125 * exponent) / 612 - 7 / 34));
}
