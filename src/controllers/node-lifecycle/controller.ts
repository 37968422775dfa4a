/**
 * Detects lost nodes, keeps the taints of nodes in line with their conditions, and evicts pods for NoExecute taints.
 * If no master has heard from a node for the grace period, its conditions become Unknown, it is tainted, and its pods
 * are marked not ready. The pods are deleted when their tolerations expire. They stay Terminating until the node
 * returns, is deleted or is marked out of service; a ReplicaSet replaces them meanwhile. Tolerations count only time in
 * which eviction was possible: see `eviction-gate.ts`.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ReconcileResult } from '../../client/work-queue.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { confirm } from '../runtime/evidence.ts';
import { gone } from '../runtime/gone.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { noteDisruption } from '../shared/disruption.ts';
import { FailureBackoff } from '../workloads/failure-backoff.ts';
import { type EvictionPace, readinessOf } from './disruption.ts';
import { EvictionGate, slowedIntervalMs } from './eviction-gate.ts';
import { Liveness } from './liveness.ts';
import { isAnyPodAwaited, isMarkedLost, isSameVerdict, type NodePlan, planNode, planPods } from './plan.ts';
import { type LastSeen, Rounds } from './rounds.ts';
import { timersAnnotation } from './taint-timers.ts';
import { evictsPods } from './taints.ts';

export interface NodeLifecycleOptions {
  readonly lastSeen: LastSeen;
  /** How long a node may be silent before it is considered lost. Defaults to 10 s. */
  readonly graceMs?: number | undefined;
  /**
   * Replaces the default time (300 s) for which a pod tolerates the not-ready and unreachable taints, and caps other
   * timed tolerations of those taints. If absent, the pods' tolerations apply unchanged.
   */
  readonly evictionMs?: number | undefined;
}

export const defaultGraceMs = 10_000;
const workers = 16;
/** The initial backoff after a failed write to a Node. Heartbeat polls do not requeue a node during its backoff. */
const refusedBaseMs = 5;
const refusedMaxMs = 15_000;
/** The time that a returning node gets to report the state of its pods. */
const catchUpMs = 2_000;
const evictedByTaint = {
  reason: 'DeletionByTaintManager',
  message: 'Taint manager: deleting due to NoExecute taint',
} as const;

const paceEvents = {
  paused: {
    reason: 'EvictionsPaused',
    message:
      'Evictions from this node are paused, because too many nodes in its zone or in the cluster are unhealthy. When evictions resume, the tolerationSeconds of its pods for the not-ready and unreachable taints count from zero again.',
  },
  slowed: {
    reason: 'EvictionsSlowed',
    message: `Most nodes in this node's zone are unhealthy, so evictions start on only one unhealthy node every ${slowedIntervalMs / 1000} s.`,
  },
} as const;

const isReady = (node: Node) => readinessOf(node) === 'True';

export function nodeLifecycleController(
  context: ControllerContext,
  { lastSeen, graceMs = defaultGraceMs, evictionMs }: NodeLifecycleOptions,
): Runnable & Pick<Rounds, 'poll'> {
  const { client, clock } = context;
  const loop = new ControlLoop<Node>(context, {
    resource: resources.nodes,
    kind: 'Node',
    component: 'node-controller',
  });
  const liveness = new Liveness(graceMs);
  const gate = new EvictionGate(liveness, context.clock);
  /** The last reported pace of each node whose evictions are paused or slowed. */
  const reportedPaces = new Map<string, EvictionPace>();
  const refusals = new FailureBackoff(refusedBaseMs, refusedMaxMs);
  /**
   * The names of all nodes and of those that are not Ready, so that a heartbeat poll need not read the Node objects of
   * healthy nodes.
   */
  const names = new Set<string>();
  const notReady = new Set<string>();
  const isChanging = (name: string) => {
    // Skip healthy nodes. A change to the Node object requeues it anyway.
    if (liveness.silentMs(name) <= graceMs && !notReady.has(name)) return false;
    const node = loop.objects.get(name);
    if (!node || refusals.remainingMs(name, clock.monotonicMs()) > 0) return false;
    const { conditions, taints } = plan(node, loop.nowMs);
    return conditions !== undefined || taints !== undefined;
  };
  const rounds = new Rounds(context, {
    lastSeen,
    graceMs,
    liveness,
    nodes: () => [...names],
    onAnswered: (asked) => {
      const isConfirmed =
        !liveness.isGraceExtended() && asked.some((name) => !notReady.has(name) && liveness.isHeard(name));
      const nowMs = clock.monotonicMs();
      loop.wake(gate.round(isConfirmed, nowMs).filter((name) => refusals.remainingMs(name, nowMs) <= 0));
      loop.wake(asked.filter(isChanging));
    },
  });
  /**
   * For each node that has just returned, the time by which it should have reported what happened during its absence.
   */
  const caughtUpMs = new Map<string, number>();
  loop.watches<Node>(resources.nodes, ({ object, old, isGone }) => {
    const name = keyOf(object);
    gate.update(name, isGone ? undefined : object);
    if (isGone || isReady(object)) notReady.delete(name);
    else notReady.add(name);
    if (isGone) {
      names.delete(name);
      rounds.forget(name);
      caughtUpMs.delete(name);
      reportedPaces.delete(name);
      return [];
    }
    names.add(name);
    rounds.changed(name);
    if (old && isReady(object) && !isReady(old)) caughtUpMs.set(name, clock.monotonicMs() + catchUpMs);
    return [];
  });
  const pods = loop.watches<Pod>(resources.pods, ({ object, isGone }) => {
    const node = loop.objects.get(object.spec?.nodeName ?? '');
    // A late pod cache may deliver the NodeLost mark only after the node has returned and lost its taints.
    return !isGone && node && (evictsPods(node) || isMarkedLost(object)) ? [node] : [];
  });
  pods.addIndexer('node', ({ spec }) => (spec?.nodeName ? [spec.nodeName] : []));

  return { ...loop.runs(workers, reconcile, { whenSynced: () => void rounds.run() }), poll: () => rounds.poll() };

  function plan(node: Node, nowMs: number): NodePlan {
    return planNode({ node, silentMs: liveness.silentMs(keyOf(node)), graceMs, nowMs });
  }

  async function reconcile(node: Node): Promise<ReconcileResult | undefined> {
    const { nowMs } = loop;
    let wanted = plan(node, nowMs);
    if (wanted.conditions) {
      await rounds.younger(keyOf(node));
      wanted = plan(node, nowMs);
    }
    if (!wanted.conditions && !wanted.taints) return movePods(node, nowMs);
    // The watch event for this write requeues the node, and that reconcile handles its pods.
    await noteRefusal(node, write(node, wanted));
    return undefined;
  }

  function noteRefusal(node: Node, writing: Promise<unknown>): Promise<unknown> {
    return writing.catch((error: unknown) => {
      refusals.failed(keyOf(node), clock.monotonicMs());
      throw error;
    });
  }

  async function write(node: Node, { conditions, taints, isLost }: NodePlan): Promise<void> {
    const { name = '' } = node.metadata!;
    let { resourceVersion } = node.metadata!;
    if (conditions) {
      const patch = { metadata: { resourceVersion }, status: { conditions } };
      const patched = await client.patch<Node>(resources.nodes, { name }, 'merge', patch, 'status');
      resourceVersion = patched.metadata?.resourceVersion;
    }
    if (taints) {
      const patch = { metadata: { resourceVersion }, spec: { taints: taints.length > 0 ? taints : null } };
      await client.patch<Node>(resources.nodes, { name }, 'merge', patch);
    }
    if (!isLost) return;
    context.logger.warn({ node: name, silentMs: Math.round(liveness.silentMs(name)) }, 'node marked NotReady');
    loop.recorder.record(node, 'Normal', 'NodeNotReady', `Node ${name} status is now: NodeNotReady`);
  }

  async function movePods(node: Node, nowMs: number): Promise<ReconcileResult> {
    const name = keyOf(node);
    const catchesUpForMs = (caughtUpMs.get(name) ?? 0) - clock.monotonicMs();
    const observed = {
      node,
      pods: pods.byIndex('node', name),
      isEveryNodeLost: false,
      evictionMs,
      hasCaughtUp: catchesUpForMs <= 0,
      nowMs,
    };
    const taints = gate.inForce(node, clock.monotonicMs(), nowMs);
    const { rewrite, evict, requeueAfterMs } = planPods({ ...observed, node: { ...node, spec: { taints } } });
    const isAwaited = evictsPods(node) && isAnyPodAwaited(observed);
    const timers = gate.toSave(node, { isAwaited, isCounting: requeueAfterMs !== undefined });
    reportPace(node, isAwaited ? gate.paceOf(node) : 'normal');
    // Confirm with the API server before evicting. The cache may still show a taint that was removed, or a node as lost
    // that has returned.
    const isConfirmed =
      evict.length > 0 && (await confirm(client, resources.nodes, node, (present) => isSameVerdict(present, node)));
    const results = await Promise.allSettled([
      ...rewrite.map(({ pod, conditions }) => gone(rewriteConditions(pod, conditions))),
      ...(isConfirmed ? evict : []).map((pod) => gone(remove(pod))),
      ...(timers === undefined ? [] : [saveTimers(node, timers)]),
    ]);
    const times = [requeueAfterMs, catchesUpForMs > 0 ? catchesUpForMs : undefined].filter((ms) => ms !== undefined);
    const failed = results.find((result) => result.status === 'rejected');
    if (failed) {
      // The backoff for one pod's failed write must not delay what is due for the other pods.
      if (times.length > 0) loop.wake([node], Math.min(...times));
      throw failed.reason;
    }
    return { requeueAfterMs: times.length > 0 ? Math.min(...times) : undefined };
  }

  function saveTimers(node: Node, timers: string | null): Promise<unknown> {
    const metadata = { uid: node.metadata?.uid, annotations: { [timersAnnotation]: timers } };
    return noteRefusal(node, loop.patch(node, { metadata }));
  }

  function reportPace(node: Node, pace: EvictionPace): void {
    const name = keyOf(node);
    if (pace === (reportedPaces.get(name) ?? 'normal')) return;
    if (pace === 'normal') {
      reportedPaces.delete(name);
      return;
    }
    reportedPaces.set(name, pace);
    context.logger.warn({ node: name }, `evictions ${pace}: too many nodes are unhealthy`);
    loop.recorder.record(node, 'Warning', paceEvents[pace].reason, paceEvents[pace].message);
  }

  function rewriteConditions({ metadata }: Pod, conditions: unknown): Promise<unknown> {
    const { namespace, name = '', uid, resourceVersion } = metadata!;
    const patch = { metadata: { uid, resourceVersion }, status: { conditions } };
    return client.patch(resources.pods, { namespace, name }, 'merge', patch, 'status');
  }

  async function remove(pod: Pod): Promise<void> {
    const { namespace, name = '', uid } = pod.metadata!;
    // Confirm the pod's tolerations with the API server. The cache may lack one that was added just before the taint.
    const isSame = ({ spec }: Pod) => isDeepStrictEqual(spec?.tolerations, pod.spec?.tolerations);
    if (!(await confirm(client, resources.pods, pod, isSame))) return;
    await noteDisruption(client, clock, pod, evictedByTaint);
    loop.recorder.record(pod, 'Normal', 'TaintManagerEviction', `Marking for deletion Pod ${namespace}/${name}`);
    await client.delete(resources.pods, { namespace, name }, { preconditions: { uid } });
  }
}

/** @deprecated Use {@link nodeLifecycleController}. */
export class NodeLifecycleController extends ReleasedController<ReturnType<typeof nodeLifecycleController>> {
  constructor(context: ReleasedContext, options: NodeLifecycleOptions) {
    super(context, (its) => nodeLifecycleController(its, options));
  }

  /** Polls the heartbeats once. */
  async observe(): Promise<void> {
    await this.prepare();
    await this.controller.poll();
  }
}

/** @deprecated An indexer of pods by their node. */
export const podsByNode = { node: (pod: Pod): string[] => (pod.spec?.nodeName ? [pod.spec.nodeName] : []) };
