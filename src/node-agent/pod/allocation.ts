/**
 * The resources that the node has allocated to each container of a pod. They start as the pod's requests and limits at
 * admission, and change only when a resize is granted. They are stored in the pod's status, so that they survive an
 * agent restart. Pure.
 */

import type { Container, ContainerStatus, ResourceRequirements } from '../../api/generated/types/core-v1.ts';
import { qosClass } from '../../api/kinds/pod/qos.ts';
import { podRequests } from '../../api/meta/pod-resources.ts';
import { checkFit, type NodeCapacity } from './admission.ts';
import { reportedPodLevel } from './pod-level.ts';
import { bytes, milliCpu } from './qos.ts';
import { isRunning, newestOf, type ObservedPod, type WantedPod } from './types.ts';

/** The key of the pod-level resources, in maps by container name or id. */
export const POD_LEVEL = '';

/** The allocated resources by container name, with the pod-level resources under {@link POD_LEVEL}. */
export type Allocation = ReadonlyMap<string, ResourceRequirements>;

export type ResizeVerdict =
  | { readonly verdict: 'fits' }
  | { readonly verdict: 'Infeasible' | 'Deferred'; readonly message: string };

const RESIZABLE = ['cpu', 'memory'] as const;

/** Returns the resources in the pod's current spec, in the form of an {@link Allocation}. */
export function wantedAllocation(pod: WantedPod): Map<string, ResourceRequirements> {
  const allocation = new Map(resizableContainers(pod).map(({ name, resources = {} }) => [name, resources]));
  return allocation.set(POD_LEVEL, pod.spec.resources ?? {});
}

/**
 * Recovers the allocation from the pod's status. CPU and memory come from the status where it reports them for a
 * created container; other container resources come from the spec.
 */
export function reportedAllocation(pod: WantedPod): Map<string, ResourceRequirements> {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const statuses = new Map([...initContainerStatuses, ...containerStatuses].map((status) => [status.name, status]));
  return new Map(
    resizableContainers(pod).map(({ name, resources = {} }) => [name, reported(resources, statuses.get(name))]),
  ).set(POD_LEVEL, reportedPodLevel(pod, 'allocated'));
}

function reported(wanted: ResourceRequirements, status: ContainerStatus | undefined): ResourceRequirements {
  if (!status?.containerID || !status.resources) return wanted;
  return {
    ...wanted,
    ...merged('requests', wanted.requests, status.allocatedResources ?? status.resources.requests),
    ...merged('limits', wanted.limits, status.resources.limits),
  };
}

type Amounts = Record<string, string | number>;

function merged(list: 'requests' | 'limits', wanted: Amounts | undefined, given: Amounts | undefined) {
  const rest = Object.entries(wanted ?? {}).filter(([name]) => !isResizable(name));
  const own = Object.entries(given ?? {}).filter(([name]) => isResizable(name));
  const all = Object.fromEntries([...rest, ...own]);
  return Object.keys(all).length > 0 ? { [list]: all } : { [list]: undefined };
}

function isResizable(name: string): boolean {
  return (RESIZABLE as readonly string[]).includes(name);
}

/** Returns the pod with its allocated resources in the spec. Containers are configured from this version. */
export function withAllocation(pod: WantedPod, allocation: Allocation): WantedPod {
  const apply = (container: Container): Container => {
    const resources = allocation.get(container.name);
    return resources === undefined || resources === container.resources ? container : { ...container, resources };
  };
  const { initContainers, containers } = pod.spec;
  const resources = pod.spec.resources && allocation.get(POD_LEVEL);
  return {
    ...pod,
    spec: {
      ...pod.spec,
      ...(resources && { resources }),
      containers: containers.map(apply),
      ...(initContainers && { initContainers: initContainers.map(apply) }),
    },
  };
}

/** Whether the CPU or memory in the pod's spec differs from its allocation. */
export function asksForResize(pod: WantedPod, allocation: Allocation): boolean {
  return [...wantedAllocation(pod)].some(([name, resources]) => !sameResources(resources, allocation.get(name) ?? {}));
}

/** A container without its own limit inherits the pod-level limit. */
export function effectiveResources(
  own: ResourceRequirements = {},
  podLevel?: ResourceRequirements,
): ResourceRequirements {
  return podLevel?.limits ? { ...own, limits: { ...podLevel.limits, ...own.limits } } : own;
}

/** Whether the pod-level resources applied to the pod's cgroup differ from the allocated ones. */
export function isPodLevelResizing(given: WantedPod, actual: ObservedPod['resources']): boolean {
  const applied = actual.get(POD_LEVEL);
  return applied !== undefined && !sameResources(applied, given.spec.resources ?? {});
}

export function sameResources(a: ResourceRequirements, b: ResourceRequirements): boolean {
  return (['requests', 'limits'] as const).every(
    (list) => milliCpu(a[list]?.cpu) === milliCpu(b[list]?.cpu) && bytes(a[list]?.memory) === bytes(b[list]?.memory),
  );
}

/**
 * Whether the pod or a container runs with resources other than the allocated ones. `given` is the pod with its
 * allocation.
 */
export function isResizing(given: WantedPod, observed: Pick<ObservedPod, 'containers' | 'resources'>): boolean {
  return isPodLevelResizing(given, observed.resources) || areContainersResizing(given, observed);
}

export function areContainersResizing(
  given: WantedPod,
  { containers, resources }: Pick<ObservedPod, 'containers' | 'resources'>,
): boolean {
  return resizableContainers(given).some((container) => {
    const current = newestOf(containers, container.name);
    const actual = current && isRunning(current) ? resources.get(current.id) : undefined;
    return (
      actual !== undefined && !sameResources(actual, effectiveResources(container.resources, given.spec.resources))
    );
  });
}

/** Decides whether a resize fits on the node. `others` are the other pods, with their allocated resources. */
export function judgeResize(pod: WantedPod, others: readonly WantedPod[], node: NodeCapacity): ResizeVerdict {
  const requests = podRequests(pod.spec);
  for (const name of ['memory', 'cpu']) {
    const requested = requests.get(name) ?? 0;
    const capacity = node.allocatable.get(name) ?? 0;
    if (requested <= capacity) continue;
    const message = `Node didn't have enough capacity: ${name}, requested: ${requested}, capacity: ${capacity}`;
    return { verdict: 'Infeasible', message };
  }
  const rejection = checkFit(pod, others, node);
  return rejection ? { verdict: 'Deferred', message: rejection.message } : { verdict: 'fits' };
}

/** Whether a container must be restarted to change its resources from `before` to `after`. */
export function needsRestart(container: Container, before: ResourceRequirements, after: ResourceRequirements): boolean {
  const changed = {
    cpu: (['requests', 'limits'] as const).some((list) => milliCpu(before[list]?.cpu) !== milliCpu(after[list]?.cpu)),
    memory: (['requests', 'limits'] as const).some(
      (list) => bytes(before[list]?.memory) !== bytes(after[list]?.memory),
    ),
  };
  return (container.resizePolicy ?? []).some(
    ({ resourceName, restartPolicy }) =>
      restartPolicy === 'RestartContainer' && changed[resourceName as 'cpu' | 'memory'] === true,
  );
}

/** Whether the resize keeps the pod's QoS class. The API rejects other resizes, but an older API server might not. */
export function keepsClass(pod: WantedPod, allocation: Allocation): boolean {
  return qosClass(pod) === qosClass(withAllocation(pod, allocation));
}

function resizableContainers({ spec }: WantedPod): Container[] {
  return [...(spec.initContainers ?? []), ...spec.containers];
}
