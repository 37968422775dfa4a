/** Pure functions for a pod's quality-of-service class and the cgroup values derived from it. */

import type { Container } from '../../api/generated/types/core-v1.ts';
import { type QosClass, qosClass } from '../../api/kinds/pod/qos.ts';
import { podRequests } from '../../api/meta/pod-resources.ts';
import { milliValue, parseQuantity, unitValue } from '../../api/meta/quantity.ts';
import type { ContainerResources } from '../runtime/runtime.ts';
import { isSidecar, type WantedPod } from './types.ts';

export const CPU_PERIOD_US = 100_000;
const MIN_CPU_QUOTA_US = 1_000;
const MIN_CPU_SHARES = 2;
const MAX_CPU_SHARES = 262_144;

const GUARANTEED_OOM_SCORE = -997;

/**
 * Returns the pod's QoS class. It prefers the class in the pod's status, so that a running pod never moves to another
 * cgroup.
 */
export function podQos(pod: WantedPod): QosClass {
  return (pod.status?.qosClass as QosClass | undefined) ?? qosClass(pod);
}

export function milliCpu(quantity: string | number | undefined): number {
  return quantity === undefined ? 0 : milliValue(parseQuantity(String(quantity)));
}

export function bytes(quantity: string | number | undefined): number {
  return quantity === undefined ? 0 : unitValue(parseQuantity(String(quantity)));
}

export function cpuShares(milli: number): number {
  return Math.min(MAX_CPU_SHARES, Math.max(MIN_CPU_SHARES, Math.floor((milli * 1024) / 1000)));
}

/** Converts a CPU limit in millicores to a CFS quota. Returns 0 if there is no limit. */
export function cpuQuotaUs(milli: number): number {
  return milli === 0 ? 0 : Math.max(MIN_CPU_QUOTA_US, Math.floor((milli * CPU_PERIOD_US) / 1000));
}

/** cgroup values of a container, by the rules of kubelet. */
export function containerResources(pod: WantedPod, container: Container, nodeMemoryBytes: number): ContainerResources {
  const { requests = {}, limits: own = {} } = container.resources ?? {};
  const limits = { ...pod.spec.resources?.limits, ...own };
  const cpuLimit = milliCpu(limits.cpu);
  const cpuRequest = requests.cpu === undefined ? cpuLimit : milliCpu(requests.cpu);
  const memoryLimit = bytes(limits.memory);
  return {
    cpuShares: cpuShares(cpuRequest),
    cpuQuotaUs: cpuQuotaUs(cpuLimit),
    cpuPeriodUs: CPU_PERIOD_US,
    memoryLimitBytes: memoryLimit,
    oomScoreAdj: oomScoreAdjust(pod, container, nodeMemoryBytes),
  };
}

function oomScoreAdjust(pod: WantedPod, container: Container, nodeMemoryBytes: number): number {
  const qos = podQos(pod);
  if (qos === 'Guaranteed' || pod.spec.priorityClassName === 'system-node-critical') return GUARANTEED_OOM_SCORE;
  if (qos === 'BestEffort') return 1000;
  const score = 1000 - Math.floor((1000 * protectedMemory(pod, container)) / nodeMemoryBytes);
  return Math.min(999, Math.max(3, score));
}

/**
 * Returns the memory on which the container's OOM score is based: its request, plus an equal share of what the pod
 * requests beyond its containers. A sidecar's request is raised to that of the smallest regular container, so that the
 * sidecar is not the first to be killed.
 */
function protectedMemory({ spec }: WantedPod, container: Container): number {
  const { initContainers = [], containers, resources } = spec;
  const requestOf = (one: Container) => bytes(one.resources?.requests?.memory ?? one.resources?.limits?.memory);
  const ofContainers = podRequests({ initContainers, containers }).get('memory') ?? 0;
  const rest = Math.max(0, bytes(resources?.requests?.memory) - ofContainers);
  const isServing = isSidecar(container) && initContainers.some(({ name }) => name === container.name);
  const own = Math.max(requestOf(container), isServing ? Math.min(...containers.map(requestOf)) : 0);
  return own + Math.floor(rest / (initContainers.length + containers.length));
}
