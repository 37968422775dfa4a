/**
 * Removes unneeded machines: those whose node has been empty for a while, and those whose few pods fit on other nodes.
 * The node is tainted first, then its pods are evicted as their disruption budgets allow. The machine is removed once
 * the node is empty and has been tainted for `closedMs`.
 */
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import type { PodDisruptionBudget } from '../../api/generated/types/policy-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { EventRecorder } from '../../client/events.ts';
import type { NodeData } from '../../client/node-data.ts';
import type { ControllerContext } from '../../controllers/runtime/context.ts';
import { gone } from '../../controllers/runtime/gone.ts';
import type { Slices } from '../../lib/async/time-slices.ts';
import type { WholeNodeGroups } from '../cloud.ts';
import { leavingTaint } from '../leaving-taint.ts';
import type { NodeGroup } from '../provider.ts';
import { type Candidate, isKept, isLittleUsed, leastSize, nextToLeave, planEmptying } from './emptying.ts';
import type { Surroundings } from './forecast.ts';
import { isLeaving, isReady, isSilent, joinedOf, reopened } from './machines.ts';
import { News } from './news.ts';
import { isEmpty } from './pods.ts';
import { resumedIdleMs, resumedStallMs, waitsToSave } from './saved-waits.ts';

/**
 * The minimum time between tainting a node and removing it, so that bindings already decided by the scheduler arrive
 * first.
 */
const closedMs = 20_000;
/** The interval between checks of a draining node. */
const leavingMs = 3_000;
/** A node whose drain makes no progress for this long is made schedulable again. */
const patienceMs = 15 * 60_000;
const retryMs = 5_000;
/** How long to wait for a node update to reach the cache. */
const lookMs = 500;

/** The scale-down state of an underutilized node. */
interface Idle {
  readonly sinceMs: number;
  closedAtMs?: number;
  /** When a pod was last evicted from the node. */
  movedAtMs?: number;
}

export interface View extends Surroundings {
  readonly budgets: readonly PodDisruptionBudget[];
  /** The addresses of the masters. */
  readonly masters: ReadonlySet<string>;
  /** The data on each node. Nodes that hold data are never removed. */
  readonly data?: NodeData;
}

export class Shrinking {
  readonly #context: ControllerContext;
  readonly #groups: WholeNodeGroups;
  readonly #idleMs: number;
  readonly #recorder: EventRecorder;
  readonly #news: News;
  /** Keyed by node UID. */
  #idle = new Map<string, Idle>();
  #isFirstPass = true;

  /** `idleMs` is how long a node must be underutilized before it is removed. */
  constructor(context: ControllerContext, groups: WholeNodeGroups, recorder: EventRecorder, idleMs: number) {
    this.#context = context;
    this.#groups = groups;
    this.#recorder = recorder;
    this.#idleMs = idleMs;
    this.#news = new News(recorder, context.clock);
  }

  /**
   * Runs one scale-down step for all groups. `needed` names the nodes to keep for pending pods. Returns the
   * milliseconds until the next step is due.
   */
  async pass(groups: readonly NodeGroup[], needed: ReadonlySet<string>, view: View, slices: Slices): Promise<number> {
    const nowMs = this.#context.clock.monotonicMs();
    const byNode = Map.groupBy(view.pods, ({ spec }) => spec?.nodeName ?? '');
    const podsOf = ({ metadata }: Node) => byNode.get(metadata!.name!) ?? [];
    const waits = [Number.POSITIVE_INFINITY];
    const spare = new Map(groups.map(({ id, size, minSize }) => [id, size - minSize]));
    const littleUsed: Candidate[] = [];
    const idle = new Map<string, Idle>();
    for (const group of groups) {
      for (const node of joinedOf(group, view.nodes)) {
        const { name = '', uid = '' } = node.metadata!;
        const isWanted = needed.has(name) || isKept(node, view.masters) || !isLittleUsed(node, podsOf(node));
        const [held, ...more] = view.data?.get(name) ?? [];
        if (isWanted || held !== undefined) {
          if (!isWanted) this.#stays(node, `it holds ${held}${more.length > 0 ? ` and ${more.length} more` : ''}`);
          if (isLeaving(node)) await this.#close(node, false);
          continue;
        }
        const its = this.#idle.get(uid) ?? this.#startWaiting(node, podsOf(node), nowMs);
        idle.set(uid, its);
        const waitMs = its.sinceMs + this.#idleMs - nowMs;
        if (waitMs > 0) waits.push(waitMs);
        else if (!isEmpty(podsOf(node), isSilent(node))) {
          if (isReady(node)) littleUsed.push({ node, group: group.id, hasBegun: isLeaving(node) });
        } else if (spare.get(group.id)! <= 0) this.#stays(node, leastSize(group.id));
        else {
          spare.set(group.id, spare.get(group.id)! - 1);
          waits.push(await this.#end(node, group, its, nowMs));
        }
      }
    }
    this.#idle = idle;
    this.#isFirstPass = false;
    await this.#forget(
      groups,
      view.nodes.filter((node) => isEmpty(podsOf(node), isSilent(node))),
    );
    if (littleUsed.length > 0) waits.push(await this.#empty(littleUsed, spare, view, slices));
    for (const node of view.nodes) await this.#saveWaits(node, nowMs);
    return Math.min(...waits);
  }

  /**
   * Starts a node's timers. Saved timers are continued only in a leader's first pass: if a node becomes idle in a later
   * pass, this leader has usually seen it in use.
   */
  #startWaiting(node: Node, pods: readonly Pod[], nowMs: number): Idle {
    if (!isLeaving(node)) {
      const waitedMs = this.#isFirstPass ? resumedIdleMs(node, pods, this.#idleMs, this.#context.clock.nowMs()) : 0;
      return { sinceMs: nowMs - waitedMs };
    }
    // The node already has the scale-down taint, usually from a previous leader, so its idle time has passed.
    const stalledMs = this.#isFirstPass ? resumedStallMs(node, patienceMs) : 0;
    return { sinceMs: Number.NEGATIVE_INFINITY, ...(stalledMs > 0 && { movedAtMs: nowMs - stalledMs }) };
  }

  async #saveWaits(node: Node, nowMs: number): Promise<void> {
    const { name = '', uid = '' } = node.metadata!;
    const { sinceMs = nowMs, closedAtMs = nowMs, movedAtMs = closedAtMs } = this.#idle.get(uid) ?? {};
    // The waits are capped, so that a node that must stay causes no further writes.
    const annotations = waitsToSave(node, {
      idle: isLeaving(node) ? 0 : Math.min(Math.max(0, nowMs - sinceMs), this.#idleMs),
      drain: isLeaving(node) ? Math.min(Math.max(0, nowMs - movedAtMs), patienceMs) : 0,
    });
    if (Object.keys(annotations).length === 0) return;
    try {
      await gone(this.#context.client.patch(resources.nodes, { name }, 'merge', { metadata: { uid, annotations } }));
    } catch (error) {
      if (!isReason(error, 'Conflict')) throw error;
    }
  }

  /** Taints an empty node, and later removes its machine. Returns the milliseconds until the next step. */
  async #end(node: Node, { id }: NodeGroup, idle: Idle, nowMs: number): Promise<number> {
    if (!isLeaving(node)) return this.#close(node, true);
    idle.closedAtMs ??= nowMs;
    const waitMs = idle.closedAtMs + closedMs - nowMs;
    if (waitMs > 0) return waitMs;
    try {
      await this.#groups.remove(id, node.spec!.providerID!);
      this.#recorder.record(
        node,
        'Normal',
        'ScaleDown',
        `The node is empty, so its machine was removed from node group ${id}`,
      );
      this.#idle.delete(node.metadata!.uid!);
      return Number.POSITIVE_INFINITY;
    } catch (error) {
      this.#recorder.record(node, 'Warning', 'ScaleDownFailed', `${id}: ${(error as Error).message}`);
      return retryMs;
    }
  }

  /**
   * Deletes the empty, tainted Nodes whose machines have been removed and whose agents have stopped reporting. The
   * controller in `node-lifecycle/` trusts the cloud only while another node is ready, and there may be none.
   */
  async #forget(groups: readonly NodeGroup[], empty: readonly Node[]): Promise<void> {
    const there = new Set(groups.flatMap(({ providerIds }) => providerIds));
    const hasGone = ({ spec }: Node) => spec?.providerID !== undefined && !there.has(spec.providerID);
    for (const { metadata } of empty.filter((node) => isLeaving(node) && isSilent(node) && hasGone(node))) {
      const { name = '', uid } = metadata!;
      await gone(this.#context.client.delete(resources.nodes, { name }, { preconditions: { uid } }));
    }
  }

  async #empty(
    candidates: readonly Candidate[],
    spare: ReadonlyMap<string, number>,
    view: View,
    slices: Slices,
  ): Promise<number> {
    const nowMs = this.#context.clock.monotonicMs();
    const { nodes, stays } = await planEmptying(candidates, spare, view, slices);
    const stay = async (node: Node, why: string) => {
      this.#stays(node, why);
      if (!isLeaving(node)) return;
      this.#idle.set(node.metadata!.uid!, { sinceMs: nowMs });
      await this.#close(node, false);
    };
    for (const [node, why] of stays) await stay(node, why);
    const emptied: Node[] = [];
    for (const node of nodes) {
      const idle = this.#idle.get(node.metadata!.uid!)!;
      if (!isLeaving(node)) {
        await this.#close(node, true);
        continue;
      }
      idle.closedAtMs ??= nowMs;
      if (nowMs - (idle.movedAtMs ?? idle.closedAtMs) < patienceMs) emptied.push(node);
      else await stay(node, `its pods could not be evicted within ${patienceMs / 60_000} minutes`);
    }
    const leaving = nextToLeave(emptied, view.pods, view.budgets, view.nowMs);
    await Promise.all(leaving.map((pod) => this.#evict(pod, emptied, nowMs)));
    return nodes.length > 0 ? leavingMs : Number.POSITIVE_INFINITY;
  }

  async #evict(pod: Pod, nodes: readonly Node[], nowMs: number): Promise<void> {
    const { namespace, name = '', uid } = pod.metadata!;
    const node = nodes.find(({ metadata }) => metadata!.name === pod.spec!.nodeName)!;
    try {
      await this.#context.client.evict({ namespace, name, uid });
      this.#idle.get(node.metadata!.uid!)!.movedAtMs = nowMs;
      const message = `${node.metadata!.name} is underutilized, and other nodes have capacity: the pod is evicted so that the node can be removed`;
      this.#recorder.record(pod, 'Normal', 'ScaleDown', message);
    } catch (error) {
      // Ignore the expected refusals: the disruption budget was used up meanwhile, or the pod was deleted or replaced.
      if (['TooManyRequests', 'NotFound', 'Conflict'].some((reason) => isReason(error, reason as 'Conflict'))) return;
      const message = `pod ${namespace}/${name} cannot be evicted: ${(error as Error).message}`;
      this.#recorder.record(node, 'Warning', 'ScaleDownFailed', message);
    }
  }

  #stays(node: Node, why: string): void {
    this.#news.tell(node, 'NoScaleDown', `The node is underutilized, but is not removed: ${why}`);
  }

  /**
   * Adds or removes the scale-down taint. Returns the delay before the next step, which needs the updated node in the
   * cache.
   */
  async #close(node: Node, isClosed: boolean): Promise<number> {
    const { name = '', resourceVersion } = node.metadata!;
    const taints = [...(reopened(node).spec?.taints ?? []), ...(isClosed ? [leavingTaint] : [])];
    const patch = { metadata: { resourceVersion }, spec: { taints: taints.length > 0 ? taints : null } };
    try {
      await gone(this.#context.client.patch(resources.nodes, { name }, 'merge', patch));
    } catch (error) {
      if (!isReason(error, 'Conflict')) throw error;
    }
    return lookMs;
  }
}
