/**
 * Computes the next step and the status of a StatefulSet from its pods. A rollout takes many steps. Pure.
 *
 * An ordered set creates, replaces or deletes no pod while one of its desired pods with a lower ordinal is unavailable.
 * A parallel set scales in bursts, without waiting for its pods. Both update from the highest ordinal down.
 */

import type { ControllerRevision, StatefulSet, StatefulSetStatus } from '../../api/generated/types/apps-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { scaledValue } from '../../api/meta/int-or-string.ts';
import { withoutZeros } from '../shared/counts.ts';
import { isDeleting } from '../shared/owners.ts';
import { availableInMs, isFinished, isReady } from '../shared/pods.ts';
import { shortest } from '../shared/time.ts';
import { burstReplicas } from '../workloads/burst.ts';
import { ordinalOf, revisionOf } from './identity.ts';

/** If `true` on a StatefulSet, unavailable pods of an old template are replaced instead of waited for. */
export const replaceBrokenAnnotation = 'trimast.io/replace-broken-pods';

export interface StatefulSetObservation {
  readonly statefulSet: StatefulSet;
  /** The pods that the StatefulSet owns. */
  readonly pods: readonly Pod[];
  /**
   * The revision that all pods had when the last rollout completed. Equals `update` if the status names no revision
   * that exists, as for a new StatefulSet.
   */
  readonly current: ControllerRevision;
  /** The revision of the desired template. */
  readonly update: ControllerRevision;
  readonly nowMs: number;
  /** Returns the milliseconds until a finished pod may be replaced. Defaults to 0. */
  readonly retryInMs?: ((pod: Pod) => number) | undefined;
}

export interface StatefulSetPlan {
  readonly create: readonly { readonly ordinal: number; readonly revision: ControllerRevision }[];
  readonly delete: readonly Pod[];
  readonly status: StatefulSetStatus;
  readonly requeueAfterMs: number | undefined;
}

type Step = Pick<StatefulSetPlan, 'create' | 'delete'>;
const wait: Step = { create: [], delete: [] };

interface View {
  readonly set: StatefulSet;
  readonly isOrdered: boolean;
  /**
   * The pods in the desired range of ordinals, in order, with undefined for missing ones. It is cut off at
   * `burstReplicas` more entries than there are pods.
   */
  readonly replicas: readonly (Pod | undefined)[];
  /** Pods outside the desired range of ordinals, highest first. */
  readonly surplus: readonly Pod[];
  readonly isHealthy: (pod: Pod) => boolean;
  readonly isUpToDate: (pod: Pod) => boolean;
  readonly retryInMs: (pod: Pod) => number;
  /** Returns the revision for a new pod at this index of `replicas`. */
  readonly revisionAt: (index: number) => ControllerRevision;
}

export function isInRange({ spec }: StatefulSet, ordinal: number): boolean {
  const start = spec?.ordinals?.start ?? 0;
  return ordinal >= start && ordinal < start + (spec?.replicas ?? 1);
}

export function planStatefulSet(observation: StatefulSetObservation): StatefulSetPlan {
  const { statefulSet, pods, nowMs, retryInMs = () => 0 } = observation;
  const minReadySeconds = statefulSet.spec?.minReadySeconds ?? 0;
  const waits = [
    ...pods.map((pod) => availableInMs(pod, minReadySeconds, nowMs) ?? 0),
    ...pods.filter(isFinished).map(retryInMs),
  ].filter((ms) => ms > 0);
  const step = isDeleting(statefulSet) ? wait : nextStep(viewOf(observation));
  return {
    create: step.create.slice(0, burstReplicas),
    delete: step.delete.slice(0, burstReplicas),
    status: statusOf(observation),
    requeueAfterMs: shortest(waits),
  };
}

function viewOf(observation: StatefulSetObservation): View {
  const { statefulSet: set, pods, current, update, nowMs, retryInMs = () => 0 } = observation;
  const { ordinals, replicas = 1, podManagementPolicy, updateStrategy, minReadySeconds = 0 } = set.spec!;
  const start = ordinals?.start ?? 0;
  const byOrdinal = new Map(pods.map((pod) => [ordinalOf(set, pod) ?? -1, pod]));
  const { type, rollingUpdate } = updateStrategy ?? {};
  // Without `rollingUpdate` settings, ordinals that the rollout has not reached yet keep the current revision.
  const kept = rollingUpdate ? (rollingUpdate.partition ?? 0) : (set.status?.currentReplicas ?? 0);
  return {
    set,
    isOrdered: podManagementPolicy !== 'Parallel',
    replicas: Array.from({ length: Math.min(replicas, pods.length + burstReplicas) }, (_, index) =>
      byOrdinal.get(start + index),
    ),
    surplus: [...byOrdinal]
      .filter(([ordinal]) => ordinal >= 0 && !isInRange(set, ordinal))
      .sort(([a], [b]) => b - a)
      .map(([, pod]) => pod),
    isHealthy: (pod) => !isDeleting(pod) && availableInMs(pod, minReadySeconds, nowMs) === 0,
    isUpToDate: (pod) => revisionOf(pod) === update.metadata?.name,
    retryInMs,
    revisionAt: (index) => (type !== 'OnDelete' && index < kept ? current : update),
  };
}

function nextStep(view: View): Step {
  const filled = fill(view);
  if (filled) return filled;
  if (view.surplus.length > 0) return shrink(view);
  return view.set.spec?.updateStrategy?.type === 'OnDelete' ? wait : roll(view);
}

/**
 * Creates missing pods, and deletes finished ones whose backoff has expired or whose template is outdated. With
 * `replaceBrokenAnnotation`, it also deletes unavailable outdated pods. Returns undefined if there is nothing to do
 * and, for an ordered set, all desired pods are available.
 */
function fill({ set, isOrdered, replicas, isHealthy, revisionAt, retryInMs }: View): Step | undefined {
  const start = set.spec?.ordinals?.start ?? 0;
  const replacesBroken = set.metadata?.annotations?.[replaceBrokenAnnotation] === 'true';
  const create: Step['create'][number][] = [];
  const ended: Pod[] = [];
  for (const [index, pod] of replicas.entries()) {
    const revision = revisionAt(index);
    if (!pod) create.push({ ordinal: start + index, revision });
    else if (isHealthy(pod)) continue;
    else if (!isDeleting(pod)) {
      const isOutdated = revisionOf(pod) !== revision.metadata?.name;
      if (isFinished(pod) ? isOutdated || retryInMs(pod) <= 0 : replacesBroken && isOutdated) ended.push(pod);
    }
    if (isOrdered) return { create, delete: ended };
  }
  return create.length + ended.length > 0 ? { create, delete: ended } : undefined;
}

function shrink({ isOrdered, surplus, isHealthy }: View): Step {
  if (!isOrdered) return { create: [], delete: surplus.filter((pod) => !isDeleting(pod)) };
  const [last] = surplus;
  const isAlone = surplus.every((pod) => pod === last || isHealthy(pod));
  return !last || isDeleting(last) || !(isHealthy(last) || isAlone) ? wait : { create: [], delete: [last] };
}

export function mostUnavailable({ spec }: StatefulSet, replicas: number): number {
  return Math.max(1, scaledValue(spec?.updateStrategy?.rollingUpdate?.maxUnavailable ?? 1, replicas, false) ?? 1);
}

/**
 * Replaces outdated pods one at a time, or up to `maxUnavailable` if that is set. In that case unavailable pods are
 * replaced regardless of the limit.
 */
function roll({ set, replicas, isHealthy, isUpToDate }: View): Step {
  const { partition = 0, maxUnavailable } = set.spec?.updateStrategy?.rollingUpdate ?? {};
  const atOnce = mostUnavailable(set, replicas.length);
  let unavailable = replicas.filter((pod) => !pod || !isHealthy(pod)).length;
  const replaced: Pod[] = [];
  for (let index = replicas.length - 1; index >= partition; index--) {
    const pod = replicas[index];
    if (!pod) continue;
    if (!isUpToDate(pod) && !isDeleting(pod)) {
      if (maxUnavailable === undefined) return { create: [], delete: [pod] };
      if (!isHealthy(pod)) replaced.push(pod);
      else if (unavailable < atOnce) {
        replaced.push(pod);
        unavailable++;
      }
    } else if (maxUnavailable === undefined && !isHealthy(pod)) return wait;
  }
  return { create: [], delete: replaced };
}

function statusOf({ statefulSet, pods, current, update, nowMs }: StatefulSetObservation): StatefulSetStatus {
  const { replicas = 1, minReadySeconds = 0 } = statefulSet.spec!;
  const count = (holds: (pod: Pod) => boolean) => pods.filter(holds).length;
  const has = (revision: ControllerRevision) => (pod: Pod) =>
    !isDeleting(pod) && revisionOf(pod) === revision.metadata?.name;
  const readyReplicas = count(isReady);
  const updatedReplicas = count(has(update));
  const all = [pods.length, readyReplicas, updatedReplicas];
  const isComplete = all.every((number) => number === replicas);
  const { collisionCount, conditions } = statefulSet.status ?? {};
  return {
    replicas: pods.length,
    availableReplicas: count((pod) => availableInMs(pod, minReadySeconds, nowMs) === 0),
    ...withoutZeros({
      readyReplicas,
      updatedReplicas,
      currentReplicas: isComplete ? updatedReplicas : count(has(current)),
      observedGeneration: statefulSet.metadata?.generation ?? 0,
    }),
    currentRevision: (isComplete ? update : current).metadata!.name!,
    updateRevision: update.metadata!.name!,
    collisionCount: collisionCount ?? 0,
    ...(conditions && { conditions }),
  };
}
