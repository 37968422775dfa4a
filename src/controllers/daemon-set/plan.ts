/**
 * Computes the next step and the status of a DaemonSet from the nodes and its pods. A rollout takes many steps. Pure.
 */

import type { DaemonSet, DaemonSetStatus } from '../../api/generated/types/apps-v1.ts';
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { withoutZeros } from '../shared/counts.ts';
import { isDeleting } from '../shared/owners.ts';
import { availableInMs, isFinished, isReady } from '../shared/pods.ts';
import { shortest } from '../shared/time.ts';
import { burstReplicas } from '../workloads/burst.ts';
import { isUpToDate, nodeOf, type Placement, placementOf } from './placement.ts';
import { planRollingUpdate } from './rolling.ts';

export interface DaemonSetObservation {
  readonly daemonSet: DaemonSet;
  readonly nodes: readonly Node[];
  /** The pods that the DaemonSet owns. */
  readonly pods: readonly Pod[];
  /** The hash of the desired revision. */
  readonly hash: string;
  readonly nowMs: number;
  /** Returns the milliseconds until a failed pod on the node may be replaced. Defaults to 0. */
  readonly retryInMs?: ((node: string) => number) | undefined;
}

export interface DaemonSetPlan {
  /** The names of the nodes on which to create a pod. */
  readonly create: readonly string[];
  readonly delete: readonly Pod[];
  readonly status: DaemonSetStatus;
  readonly requeueAfterMs: number | undefined;
}

/** A node's placement and pods. */
export interface NodeState extends Placement {
  readonly name: string;
  /** Includes terminating pods. Bound pods come first, then older ones before newer ones. */
  readonly pods: readonly Pod[];
}

export interface PodView {
  readonly isAvailable: (pod: Pod) => boolean;
  readonly isUpToDate: (pod: Pod) => boolean;
}

export interface Step {
  readonly create: readonly string[];
  readonly delete: readonly Pod[];
}

export function planDaemonSet(observation: DaemonSetObservation): DaemonSetPlan {
  const { daemonSet, pods, hash, nowMs, retryInMs = () => 0 } = observation;
  const minReadySeconds = daemonSet.spec?.minReadySeconds ?? 0;
  const view: PodView = {
    isAvailable: (pod) => availableInMs(pod, minReadySeconds, nowMs) === 0,
    isUpToDate: (pod) => isUpToDate(daemonSet, pod, hash),
  };
  const nodes = statesOf(observation);
  const kept = keepOnePodEach(daemonSet, nodes, pods, view, retryInMs);
  const isSettled = kept.create.length + kept.delete.length === 0;
  const rolls = isSettled && daemonSet.spec?.updateStrategy?.type !== 'OnDelete';
  const step = rolls ? planRollingUpdate(daemonSet, nodes, view) : kept;
  const waits = [
    ...pods.map((pod) => availableInMs(pod, minReadySeconds, nowMs) ?? 0),
    ...pods.filter(({ status }) => status?.phase === 'Failed').map((pod) => retryInMs(nodeOf(pod) ?? '')),
  ].filter((wait) => wait > 0);
  return {
    create: step.create.slice(0, burstReplicas),
    delete: step.delete.slice(0, burstReplicas),
    status: statusOf(daemonSet, nodes, view),
    requeueAfterMs: shortest(waits),
  };
}

function statesOf({ daemonSet, nodes, pods }: DaemonSetObservation): NodeState[] {
  const byNode = Map.groupBy(pods, (pod) => nodeOf(pod) ?? '');
  const place = placementOf(daemonSet);
  return nodes.map((node) => {
    const name = node.metadata!.name!;
    return { name, ...place(node), pods: oldestFirst(byNode.get(name) ?? []) };
  });
}

/** Sorts bound pods before unbound ones, then by age. */
function oldestFirst(pods: readonly Pod[]): readonly Pod[] {
  if (pods.length < 2) return pods;
  const rank = ({ spec, metadata }: Pod) =>
    `${spec?.nodeName ? 0 : 1} ${metadata?.creationTimestamp ?? ''} ${metadata?.name}`;
  return [...pods].sort((a, b) => (rank(a) < rank(b) ? -1 : 1));
}

/** Plans one pod on each eligible node, or an old and a new one during a surge. */
function keepOnePodEach(
  daemonSet: DaemonSet,
  nodes: readonly NodeState[],
  pods: readonly Pod[],
  view: PodView,
  retryInMs: (node: string) => number,
): Step {
  if (isDeleting(daemonSet)) return { create: [], delete: [] };
  const known = new Set(nodes.map(({ name }) => name));
  const surplus = nodes.flatMap((node) => {
    const live = node.pods.filter((pod) => !isDeleting(pod));
    if (!node.mayStay) return live;
    const ended = live.filter(
      (pod) => isFinished(pod) && (pod.status?.phase !== 'Failed' || retryInMs(node.name) <= 0),
    );
    return [
      ...ended,
      ...surplusOf(
        live.filter((pod) => !isFinished(pod)),
        view,
      ),
    ];
  });
  // Unbound pods whose node was deleted. The pod garbage collector handles bound ones.
  const lost = pods.filter((pod) => !pod.spec?.nodeName && !isDeleting(pod) && !known.has(nodeOf(pod) ?? ''));
  return {
    create: nodes.filter(({ wanted, pods: { length } }) => wanted && length === 0).map(({ name }) => name),
    delete: [...surplus, ...lost],
  };
}

/**
 * Returns the pods to delete from `running`, which is sorted by `oldestFirst`. An old and a new pod may coexist until
 * the new one is available or the old one is not ready.
 */
function surplusOf(running: readonly Pod[], { isUpToDate: isNew, isAvailable }: PodView): Pod[] {
  if (running.length < 2) return [];
  const current = running.find(isNew);
  const old = running.find((pod) => !isNew(pod));
  const rest = running.filter((pod) => pod !== current && pod !== old);
  return current && old && (!isReady(old) || isAvailable(current)) ? [old, ...rest] : rest;
}

function statusOf(daemonSet: DaemonSet, nodes: readonly NodeState[], view: PodView): DaemonSetStatus {
  const wanted = nodes.filter((node) => node.wanted);
  const current = wanted.flatMap(({ pods }) => pods.slice(0, 1));
  const numberAvailable = current.filter(view.isAvailable).length;
  const { collisionCount, conditions } = daemonSet.status ?? {};
  return {
    currentNumberScheduled: current.length,
    desiredNumberScheduled: wanted.length,
    numberMisscheduled: nodes.filter((node) => !node.wanted && node.pods.length > 0).length,
    numberReady: current.filter(isReady).length,
    ...withoutZeros({
      observedGeneration: daemonSet.metadata?.generation ?? 0,
      updatedNumberScheduled: current.filter(view.isUpToDate).length,
      numberAvailable,
      numberUnavailable: wanted.length - numberAvailable,
    }),
    ...(collisionCount !== undefined && { collisionCount }),
    ...(conditions && { conditions }),
  };
}
