/**
 * Judges which nodes are alive and moves pods away from those that are not.
 *
 * A node of which no master has heard for the grace period: conditions Unknown, taints, its pods not ready at once, and deleted when
 * they tolerate it no longer. They stay Terminating until the node is back to stop them; their replacements do not wait.
 */

import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ReconcileResult } from '../../client/work-queue.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { noteDisruption } from '../shared/disruption.ts';
import { FailureBackoff } from '../workloads/failure-backoff.ts';
import { Liveness } from './liveness.ts';
import { lacksAddress, type NodePlan, planNode, planPods } from './plan.ts';
import { type LastSeen, Rounds } from './rounds.ts';

export interface NodeLifecycleOptions {
  readonly lastSeen: LastSeen;
  /** Default 10,000. */
  readonly graceMs?: number | undefined;
  /** Pods leave after this time at the latest, whatever they tolerate for a while. Absent: as they tolerate (300 s by default). */
  readonly evictionMs?: number | undefined;
}

export const defaultGraceMs = 10_000;
const workers = 16;
/** Heartbeat rounds do not wake a node for this long after a failed write. */
const refusedBaseMs = 5;
const refusedMaxMs = 15_000;
/** After a node's return, until what it has to report is in. */
const catchUpMs = 2_000;
const evictedByTaint = {
  reason: 'DeletionByTaintManager',
  message: 'Taint manager: deleting due to NoExecute taint',
} as const;

const readiness = ({ status }: Node) => status?.conditions?.find(({ type }) => type === 'Ready')?.status;
const isReady = (node: Node) => readiness(node) === 'True';
const evictsPods = ({ spec }: Node) => spec?.taints?.some(({ effect }) => effect === 'NoExecute') ?? false;

export function nodeLifecycleController(
  context: ControllerContext,
  { lastSeen, graceMs = defaultGraceMs, evictionMs }: NodeLifecycleOptions,
): Runnable {
  const { client, clock } = context;
  const loop = new ControlLoop<Node>(context, {
    resource: resources.nodes,
    kind: 'Node',
    component: 'node-controller',
  });
  const liveness = new Liveness(graceMs);
  const refusals = new FailureBackoff(refusedBaseMs, refusedMaxMs);
  /** By name, so that a round reads no object of a healthy node. */
  const names = new Set<string>();
  const notReady = new Set<string>();
  const isChanging = (name: string) => {
    // A change of the node itself wakes it anyway.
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
    onAnswered: (asked) => loop.wake(asked.filter(isChanging)),
  });
  /** When nodes that came back just now will have reported what happened while they were away. */
  const caughtUpMs = new Map<string, number>();
  loop.watches<Node>(resources.nodes, ({ object, old, isGone }) => {
    const name = keyOf(object);
    if (isGone || isReady(object)) notReady.delete(name);
    else notReady.add(name);
    if (isGone) {
      names.delete(name);
      rounds.forget(name);
      caughtUpMs.delete(name);
      return [];
    }
    names.add(name);
    rounds.changed(name);
    if (old && isReady(object) && !isReady(old)) caughtUpMs.set(name, clock.monotonicMs() + catchUpMs);
    return [];
  });
  const pods = loop.watches<Pod>(resources.pods, ({ object, isGone }) => {
    const node = loop.objects.get(object.spec?.nodeName ?? '');
    return !isGone && node && evictsPods(node) ? [node] : [];
  });
  pods.addIndexer('node', ({ spec }) => (spec?.nodeName ? [spec.nodeName] : []));

  return loop.runs(workers, reconcile, { whenSynced: () => void rounds.run() });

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
    // The cache shows the node as it is then, and wakes it for its pods.
    await write(node, wanted).catch((error: unknown) => {
      refusals.failed(keyOf(node), clock.monotonicMs());
      throw error;
    });
    return undefined;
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
    const isEveryNodeLost = evictsPods(node) && hasNowhereToGo(node);
    const { rewrite, evict, requeueAfterMs } = planPods({
      node,
      pods: pods.byIndex('node', name),
      isEveryNodeLost,
      evictionMs,
      hasCaughtUp: catchesUpForMs <= 0,
      nowMs,
    });
    const results = await Promise.allSettled([
      ...rewrite.map(({ pod, conditions }) => gone(rewriteConditions(pod, conditions))),
      ...evict.map((pod) => gone(remove(pod))),
    ]);
    const failed = results.find((result) => result.status === 'rejected');
    if (failed) throw failed.reason;
    const times = [requeueAfterMs, catchesUpForMs > 0 ? catchesUpForMs : undefined].filter((ms) => ms !== undefined);
    // While every node is lost nobody is evicted: look again, since the first that returns changes that for all.
    if (times.length === 0 && isEveryNodeLost) times.push(graceMs);
    return { requeueAfterMs: times.length > 0 ? Math.min(...times) : undefined };
  }

  function hasNowhereToGo(node: Node): boolean {
    if (liveness.isEveryNodeLost()) return true;
    const nodes = loop.objects.list();
    // A new leader has measured no silence yet, and goes by the verdicts of the last.
    return lacksAddress(node) ? !nodes.some(isReady) : nodes.every((other) => readiness(other) === 'Unknown');
  }

  function rewriteConditions({ metadata }: Pod, conditions: unknown): Promise<unknown> {
    const { namespace, name = '', uid, resourceVersion } = metadata!;
    const patch = { metadata: { uid, resourceVersion }, status: { conditions } };
    return client.patch(resources.pods, { namespace, name }, 'merge', patch, 'status');
  }

  async function remove(pod: Pod): Promise<void> {
    const { namespace, name = '', uid } = pod.metadata!;
    await noteDisruption(client, clock, pod, evictedByTaint);
    loop.recorder.record(pod, 'Normal', 'TaintManagerEviction', `Marking for deletion Pod ${namespace}/${name}`);
    await client.delete(resources.pods, { namespace, name }, { preconditions: { uid } });
  }
}
