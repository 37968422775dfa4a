/** Computes a node's conditions and taints, and which of its pods are marked not ready or evicted. Pure. */

import { isDeepStrictEqual } from 'node:util';
import type { Node, NodeCondition, Pod, PodCondition, Taint } from '../../api/generated/types/core-v1.ts';
import { addressMissingReason } from '../../api/node-reasons.ts';
import { isDeleting } from '../shared/owners.ts';
import { isFinished, isReady } from '../shared/pods.ts';
import { timestamp } from '../shared/time.ts';
import { readinessOf } from './disruption.ts';
import { evictionTimeMs, wantedTaints } from './taints.ts';

/** The conditions that become Unknown when the agent is silent. */
const reportedConditions = ['Ready', 'MemoryPressure', 'DiskPressure', 'PIDPressure'] as const;

export interface NodeObservation {
  readonly node: Node;
  /** The time since any master last heard from the node, as observed by this leader. */
  readonly silentMs: number;
  readonly graceMs: number;
  readonly nowMs: number;
}

export interface NodePlan {
  /** The complete new list of conditions, or undefined if unchanged. */
  readonly conditions: NodeCondition[] | undefined;
  /** The complete new list of taints, or undefined if unchanged. */
  readonly taints: Taint[] | undefined;
  /** Whether the node changes from Ready to Unknown in this plan. */
  readonly isLost: boolean;
}

export function planNode({ node, silentMs, graceMs, nowMs }: NodeObservation): NodePlan {
  const present = node.status?.conditions ?? [];
  const conditions = silentMs > graceMs ? unknownConditions(present, nowMs) : present;
  const taints = wantedTaints(node, conditions, nowMs);
  return {
    conditions: conditions === present ? undefined : conditions,
    taints: sameTaints(taints, node.spec?.taints ?? []) ? undefined : taints,
    isLost: present.find(({ type }) => type === 'Ready')?.status === 'True' && conditions !== present,
  };
}

function unknownConditions(present: NodeCondition[], nowMs: number): NodeCondition[] {
  const now = timestamp(nowMs);
  let isChanged = false;
  const result = [...present];
  for (const type of reportedConditions) {
    const index = result.findIndex((condition) => condition.type === type);
    const old = result[index];
    if (old?.status === 'Unknown') continue;
    isChanged = true;
    const reason = old ? 'NodeStatusUnknown' : 'NodeStatusNeverUpdated';
    const message = old ? 'Kubelet stopped posting node status.' : 'Kubelet never posted node status.';
    const condition = { ...old, type, status: 'Unknown', reason, message, lastTransitionTime: now };
    if (old) result[index] = condition;
    else result.push(condition);
  }
  return isChanged ? result : present;
}

function sameTaints(a: readonly Taint[], b: readonly Taint[]): boolean {
  const has = (taints: readonly Taint[], { key, effect, value }: Taint) =>
    taints.some((other) => other.key === key && other.effect === effect && (other.value ?? '') === (value ?? ''));
  return a.length === b.length && a.every((taint) => has(b, taint));
}

export interface PodsObservation {
  readonly node: Node;
  readonly pods: readonly Pod[];
  /**
   * Whether no node is reachable. The control plane is then more likely at fault, and evicted pods would have nowhere
   * to run.
   */
  readonly isEveryNodeLost: boolean;
  readonly evictionMs: number | undefined;
  /** False while a node that has just returned may not yet have reported what changed during its absence. */
  readonly hasCaughtUp: boolean;
  readonly nowMs: number;
}

export interface PodsPlan {
  /**
   * Pods whose readiness changes because their node was lost, lost its address or returned, each with its complete new
   * conditions.
   */
  readonly rewrite: readonly { readonly pod: Pod; readonly conditions: PodCondition[] }[];
  readonly evict: readonly Pod[];
  /** The time until the next eviction is due, or undefined if no pod has a toleration that is running out. */
  readonly requeueAfterMs: number | undefined;
}

/** Whether the node has lost its address. Its agent still reports, but its pods are unreachable. */
export function lacksAddress({ status }: Node): boolean {
  return status?.conditions?.some(({ type, reason }) => type === 'Ready' && reason === addressMissingReason) ?? false;
}

export function planPods({ node, pods, isEveryNodeLost, evictionMs, hasCaughtUp, nowMs }: PodsObservation): PodsPlan {
  const ready = lacksAddress(node) ? 'Unknown' : node.status?.conditions?.find(({ type }) => type === 'Ready')?.status;
  const evict: Pod[] = [];
  const waits: number[] = [];
  for (const pod of isEveryNodeLost ? [] : pods) {
    if (isDeleting(pod) || isFinished(pod)) continue;
    const atMs = evictionTimeMs(pod, node.spec?.taints ?? [], evictionMs, nowMs);
    if (atMs === undefined) continue;
    if (atMs <= nowMs) evict.push(pod);
    else waits.push(atMs - nowMs);
  }
  return {
    rewrite: pods.filter((pod) => !isFinished(pod)).flatMap((pod) => rewritten(pod, ready, hasCaughtUp, nowMs)),
    evict,
    requeueAfterMs: waits.length > 0 ? Math.min(...waits) : undefined,
  };
}

/** Whether the node's taints would evict one of the pods sooner or later. */
export function isAnyPodAwaited({ node, pods, nowMs }: Pick<PodsObservation, 'node' | 'pods' | 'nowMs'>): boolean {
  const taints = node.spec?.taints ?? [];
  return pods.some(
    (pod) => !isDeleting(pod) && !isFinished(pod) && evictionTimeMs(pod, taints, undefined, nowMs) !== undefined,
  );
}

/** Whether two versions of a node have the same readiness and the same taints. */
export function isSameVerdict(a: Node, b: Node): boolean {
  return readinessOf(a) === readinessOf(b) && isDeepStrictEqual(a.spec?.taints, b.spec?.taints);
}

const lostReason = 'NodeLost';

/** Whether this controller has marked the pod not ready. */
export function isMarkedLost({ status }: Pod): boolean {
  return status?.conditions?.some(({ type, reason }) => type === 'Ready' && reason === lostReason) ?? false;
}

function rewritten(pod: Pod, nodeReady: string | undefined, hasCaughtUp: boolean, nowMs: number): PodsPlan['rewrite'] {
  const lastTransitionTime = timestamp(nowMs);
  if (nodeReady === 'Unknown' && isReady(pod)) {
    const message = 'The node is unreachable.';
    return [{ pod, conditions: withReady(pod, { status: 'False', reason: lostReason, message, lastTransitionTime }) }];
  }
  // Mark the pod ready again. Agents report only changes, so a pod that still has the NodeLost reason is as ready as
  // before the node was lost.
  if (nodeReady === 'True' && hasCaughtUp && isMarkedLost(pod) && !isDeleting(pod))
    return [{ pod, conditions: withReady(pod, { status: 'True', lastTransitionTime }) }];
  return [];
}

function withReady(pod: Pod, change: Omit<PodCondition, 'type'>): PodCondition[] {
  return (pod.status?.conditions ?? []).map((condition) =>
    condition.type === 'Ready' ? { type: 'Ready', ...change } : condition,
  );
}
