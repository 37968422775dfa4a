/**
 * Merges an agent's report into a status that other components also write. Reported fields replace the stored ones, and
 * conditions are merged by type, so those of other owners (PodScheduled, readiness gates, NetworkUnavailable) are kept.
 * Pure.
 */
import type { NodeStatus, Pod, PodStatus } from '../api/generated/types/core-v1.ts';
import { isExtendedResource } from '../api/meta/extended-resources.ts';
import { mirrorAnnotation } from '../api/meta/pod-references.ts';

/** The reasons that the node lifecycle controller writes for a lost node, in both Trimast and Kubernetes. */
const lostReasons: ReadonlySet<string> = new Set(['NodeStatusUnknown', 'NodeStatusNeverUpdated']);

/** Agents report these conditions only while they hold, so a report without them removes them. */
const passingConditions: ReadonlySet<string> = new Set(['PodResizePending', 'PodResizeInProgress']);

export function mergePodStatus(current: PodStatus | undefined, reported: PodStatus): PodStatus {
  // Fields missing from a report are removed, except `startTime`, most conditions, and the fields that other components
  // own.
  const { qosClass, nominatedNodeName, resourceClaimStatuses, extendedResourceClaimStatus, startTime } = current ?? {};
  const kept = { qosClass, nominatedNodeName, resourceClaimStatuses, extendedResourceClaimStatus, startTime };
  const lasting = current?.conditions?.filter(({ type }) => !passingConditions.has(type));
  return { ...defined(kept), ...reported, ...conditions({ conditions: lasting }, reported) };
}

/**
 * Whether the report would take the pod back out of its final phase, on which controllers have acted. Such a report
 * comes from an abandoned session. A mirror pod is exempt, because its static pod can start again.
 */
export function revivesPod({ metadata, status }: Pod, reported: PodStatus): boolean {
  return hasEnded(status ?? {}) && !hasEnded(reported) && metadata?.annotations?.[mirrorAnnotation] === undefined;
}

function hasEnded({ phase }: PodStatus): boolean {
  return phase === 'Succeeded' || phase === 'Failed';
}

export function mergeNodeStatus(current: NodeStatus | undefined, reported: NodeStatus): NodeStatus {
  // A report without `volumesInUse` means that no volumes are in use.
  const { volumesInUse: _, ...kept } = current ?? {};
  const patched = patchedResources(current, reported);
  const amounts = patched.length > 0 && {
    capacity: { ...reported.capacity, ...Object.fromEntries(patched) },
    allocatable: { ...reported.allocatable, ...Object.fromEntries(patched) },
  };
  return { ...kept, ...reported, ...amounts, ...conditions(current, reported) };
}

/** Whether an extended resource was patched into or out of `capacity`, and `allocatable` has not followed. */
export function lacksAllocatable(current: NodeStatus | undefined, reported: NodeStatus): boolean {
  const { capacity = {}, allocatable = {} } = current ?? {};
  const lags = (name: string) => isPatched(name, reported) && capacity[name] !== allocatable[name];
  return Object.keys(capacity).some(lags) || Object.keys(allocatable).some(lags);
}

/**
 * Whether an administrator added this extended resource to the Node. That holds if the agent's report lacks it, because
 * an agent reports the resources of its device plugins even after they are gone.
 */
function isPatched(name: string, { capacity }: NodeStatus): boolean {
  return isExtendedResource(name) && capacity !== undefined && !(name in capacity);
}

function patchedResources(current: NodeStatus | undefined, reported: NodeStatus): [string, string | number][] {
  const machine = current?.nodeInfo?.machineID;
  // If the machine ID changed, the resources may describe the previous machine with this name, so drop them.
  if (machine && machine !== reported.nodeInfo?.machineID) return [];
  return Object.entries(current?.capacity ?? {}).filter(([name]) => isPatched(name, reported));
}

/** Whether the node lifecycle controller has marked the node as lost. Agents never report this state themselves. */
export function isJudgedLost(status: NodeStatus | undefined): boolean {
  return (status?.conditions ?? []).some(
    ({ type, status, reason }) => type === 'Ready' && status === 'Unknown' && lostReasons.has(reason ?? ''),
  );
}

function conditions<C extends { type: string }>(
  current: { conditions?: C[] | undefined } | undefined,
  reported: { conditions?: C[] | undefined },
): { conditions?: C[] } {
  const own = reported.conditions ?? [];
  const types = new Set(own.map((condition) => condition.type));
  const others = (current?.conditions ?? []).filter((condition) => !types.has(condition.type));
  const merged = [...others, ...own];
  return merged.length > 0 ? { conditions: merged } : {};
}

function defined<T extends object>(object: T): Partial<T> {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)) as Partial<T>;
}
