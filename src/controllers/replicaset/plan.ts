/** Computes the actions and the status of a ReplicaSet from its pods. Pure. */

import type { ReplicaSet, ReplicaSetCondition, ReplicaSetStatus } from '../../api/generated/types/apps-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { withoutZeros } from '../shared/counts.ts';
import { selects } from '../shared/label-selector.ts';
import { claim, controllerOf, isDeleting } from '../shared/owners.ts';
import { availableInMs, isActive, isFinished, isReady } from '../shared/pods.ts';
import { shortest, timestamp } from '../shared/time.ts';
import { burstReplicas, restMsFor } from '../workloads/burst.ts';
import { inDeletionOrder } from '../workloads/deletion-order.ts';
import { refusedForMs } from '../workloads/refusals.ts';

/** The factor by which the pause between reconciles is shortened while pods must be created or deleted. */
const haste = 2;

export interface ReplicaSetObservation {
  readonly replicaSet: ReplicaSet;
  /** The pods that the ReplicaSet controls, and the pods in its namespace that have no controller. */
  readonly pods: readonly Pod[];
  /**
   * The pods of this ReplicaSet and of the others with the same controller, usually a Deployment. Read only on
   * scale-down, to keep the remaining pods spread over nodes.
   */
  readonly relatedPods: readonly Pod[];
  readonly nowMs: number;
}

export interface ReplicaSetPlan {
  readonly adopt: readonly Pod[];
  readonly release: readonly Pod[];
  readonly create: number;
  readonly delete: readonly Pod[];
  readonly status: ReplicaSetStatus;
  /** The time until the next pod becomes available or the creation backoff expires. Undefined if neither is pending. */
  readonly requeueAfterMs: number | undefined;
}

/**
 * Plans one step for a ReplicaSet. It runs after most pod changes, so it iterates over the pods as few times as
 * possible.
 */
export function planReplicaSet(observation: ReplicaSetObservation): ReplicaSetPlan {
  const { replicaSet, pods, nowMs } = observation;
  const matches = (pod: Pod) => selects(replicaSet.spec?.selector, pod.metadata?.labels);
  const unfinished = pods.filter((pod) => !isFinished(pod));
  const claimed = claim(replicaSet, unfinished, matches);
  const adopted = claimed.adopt.filter(isActive);
  const active = [...claimed.owned.filter(isActive), ...adopted];
  const wanted = replicaSet.spec?.replicas ?? 1;
  const difference = isDeleting(replicaSet) ? 0 : wanted - active.length;
  const minReadySeconds = replicaSet.spec?.minReadySeconds ?? 0;
  const waits = (minReadySeconds > 0 ? active : [])
    .map((pod) => availableInMs(pod, minReadySeconds, nowMs))
    .filter((wait): wait is number => wait !== undefined && wait > 0);
  const isOwn = (pod: Pod) => controllerOf(pod)?.uid === replicaSet.metadata?.uid;
  const refusedMs = difference > 0 ? refusedForMs(pods.filter(isOwn), wanted, nowMs) : 0;
  if (refusedMs > 0) waits.push(refusedMs);
  return {
    adopt: adopted,
    release: claimed.release,
    create: refusedMs > 0 ? 0 : Math.min(Math.max(difference, 0), burstReplicas),
    delete:
      difference < 0
        ? inDeletionOrder(active, countByNode(observation.relatedPods)).slice(0, Math.min(-difference, burstReplicas))
        : [],
    status: statusOf(replicaSet, active, claimed.owned, nowMs),
    requeueAfterMs: shortest(waits),
  };
}

/**
 * Returns the minimum pause between reconciles, in milliseconds. It grows with `spec.replicas`, because each reconcile
 * counts all pods, which is wasteful while they merely become ready one by one.
 */
export function restMsOf({ metadata, spec, status }: ReplicaSet): number {
  const replicas = spec?.replicas ?? 1;
  const isSettled = status?.observedGeneration === metadata?.generation && status?.replicas === replicas;
  const restMs = restMsFor(replicas);
  return isSettled ? restMs : Math.floor(restMs / haste);
}

function countByNode(pods: readonly Pod[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const pod of pods.filter(isActive)) {
    const node = pod.spec?.nodeName;
    if (node) counts.set(node, (counts.get(node) ?? 0) + 1);
  }
  return counts;
}

function statusOf(replicaSet: ReplicaSet, active: Pod[], owned: Pod[], nowMs: number): ReplicaSetStatus {
  const minReadySeconds = replicaSet.spec?.minReadySeconds ?? 0;
  const templateLabels = Object.entries(replicaSet.spec?.template?.metadata?.labels ?? {});
  const counts = { fullyLabeledReplicas: 0, readyReplicas: 0, availableReplicas: 0 };
  for (const pod of active) {
    const labels = pod.metadata?.labels;
    if (templateLabels.every(([key, value]) => labels?.[key] === value)) counts.fullyLabeledReplicas++;
    if (!isReady(pod)) continue;
    counts.readyReplicas++;
    if (minReadySeconds === 0 || availableInMs(pod, minReadySeconds, nowMs) === 0) counts.availableReplicas++;
  }
  const { conditions } = replicaSet.status ?? {};
  return {
    replicas: active.length,
    ...withoutZeros(counts),
    terminatingReplicas: owned.filter(isDeleting).length,
    observedGeneration: replicaSet.metadata?.generation,
    ...(conditions && { conditions }),
  };
}

/**
 * Sets the ReplicaFailure condition, which says why pods cannot be created or deleted, or removes it if there is no
 * failure.
 */
export function withFailure(
  status: ReplicaSetStatus,
  failure: { readonly reason: 'FailedCreate' | 'FailedDelete'; readonly message: string } | undefined,
  nowMs: number,
): ReplicaSetStatus {
  const { conditions = [], ...rest } = status;
  const others = conditions.filter(({ type }) => type !== 'ReplicaFailure');
  const present = conditions.find(({ type }) => type === 'ReplicaFailure');
  if (!failure) return others.length > 0 ? { ...rest, conditions: others } : rest;
  // While the reason stays the same, keep the first message, because each rejection names a different generated pod.
  const unchanged = present?.reason === failure.reason;
  const condition: ReplicaSetCondition = unchanged
    ? present
    : { type: 'ReplicaFailure', status: 'True', lastTransitionTime: timestamp(nowMs), ...failure };
  return { ...rest, conditions: [...others, condition] };
}

/** @deprecated Use src/controllers/workloads/burst.ts. */
export { burstReplicas } from '../workloads/burst.ts';
