/**
 * Decides which NoExecute taints may currently evict pods, and keeps their timers. Pure.
 *
 * User-defined taints apply unless every node is lost. The not-ready and unreachable taints also obey the limits in
 * `disruption.ts`. Their timers run only while this leader receives heartbeats from a Ready node and the grace period
 * is not extended.
 */
import type { Node, Taint } from '../../api/generated/types/core-v1.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { Clock } from '../../lib/clock.ts';
import { Disruption, type EvictionPace, zoneOf } from './disruption.ts';
import type { Liveness } from './liveness.ts';
import { isHealthTaint, TaintTimers, type TimerMode, timersAnnotation } from './taint-timers.ts';
import { evictsPods } from './taints.ts';

/**
 * While evictions are slowed, one node per zone starts evicting per interval. This matches Kubernetes' secondary
 * eviction rate.
 */
export const slowedIntervalMs = 100_000;

interface Tainted {
  node: Node;
  readonly timers: TaintTimers;
  /** Whether any pod on the node would eventually be evicted. */
  isAwaited: boolean;
  /** Whether any pod on the node has time left on a running timer. */
  isCounting: boolean;
  /** The inputs that controlled the timers at the last heartbeat poll, joined into a string to detect changes. */
  verdict: string;
}

export class EvictionGate {
  readonly #liveness: Pick<Liveness, 'isEveryNodeLost'>;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #disruption = new Disruption();
  /** Nodes with a NoExecute taint, or with saved timers that are yet to be removed. */
  readonly #tainted = new Map<string, Tainted>();
  readonly #nextAdmissionMs = new Map<string, number>();
  #isConfirmed = false;

  constructor(liveness: Pick<Liveness, 'isEveryNodeLost'>, clock: Pick<Clock, 'nowMs'>) {
    this.#liveness = liveness;
    this.#clock = clock;
  }

  /** Records a node's latest state. `node` is undefined if it was deleted. */
  update(name: string, node: Node | undefined): void {
    this.#disruption.update(name, node);
    const known = this.#tainted.get(name);
    if (!node || (!evictsPods(node) && node.metadata?.annotations?.[timersAnnotation] === undefined))
      this.#tainted.delete(name);
    else if (known) known.node = node;
    else
      this.#tainted.set(name, {
        node,
        timers: new TaintTimers(node, this.#clock),
        isAwaited: false,
        isCounting: false,
        verdict: '',
      });
  }

  /**
   * Advances all timers after a heartbeat poll, and returns the nodes to reconcile. `isConfirmed` means that a Ready
   * node has sent a recent heartbeat and the grace period is not extended.
   */
  round(isConfirmed: boolean, nowMs: number): string[] {
    this.#isConfirmed = isConfirmed;
    const due: string[] = [];
    for (const [name, tainted] of this.#tainted) {
      const { node, timers, isCounting } = tainted;
      this.#admit(tainted, nowMs);
      this.#advance(tainted, nowMs);
      const verdict = [this.paceOf(node), timers.isAdmitted, isConfirmed, this.#isEveryNodeLost()].join();
      if (verdict !== tainted.verdict || timers.toSave(node, isCounting) !== undefined) due.push(name);
      tainted.verdict = verdict;
    }
    return due;
  }

  /**
   * Advances the node's timers and returns the taints that may currently evict pods; see {@link TaintTimers.inForce}.
   */
  inForce(node: Node, monotonicMs: number, nowMs: number): Taint[] {
    const tainted = this.#tainted.get(keyOf(node));
    if (!tainted) return [];
    this.#advance(tainted, monotonicMs);
    return tainted.timers.inForce(nowMs);
  }

  /** Records whether pods await eviction, and returns the result of {@link TaintTimers.toSave}. */
  toSave(node: Node, pods: Pick<Tainted, 'isAwaited' | 'isCounting'>): string | null | undefined {
    const tainted = this.#tainted.get(keyOf(node));
    if (tainted) Object.assign(tainted, pods);
    return tainted?.timers.toSave(node, pods.isCounting);
  }

  paceOf(node: Node): EvictionPace {
    if (this.#isEveryNodeLost()) return 'paused';
    const isUnhealthy = node.spec?.taints?.some((taint) => taint.effect === 'NoExecute' && isHealthTaint(taint));
    return isUnhealthy ? this.#disruption.paceIn(zoneOf(node)) : 'normal';
  }

  /**
   * Whether every node is lost. A new leader has measured no silence yet, so this also checks the conditions that the
   * previous leader wrote.
   */
  #isEveryNodeLost(): boolean {
    return this.#liveness.isEveryNodeLost() || this.#disruption.isEveryNodeUnknown;
  }

  #admit({ node, timers, isAwaited }: Tainted, nowMs: number): void {
    if (this.paceOf(node) !== 'slowed') timers.isAdmitted = false;
    else if (!timers.isAdmitted && isAwaited && nowMs >= (this.#nextAdmissionMs.get(zoneOf(node)) ?? nowMs)) {
      timers.isAdmitted = true;
      this.#nextAdmissionMs.set(zoneOf(node), nowMs + slowedIntervalMs);
    }
  }

  #advance({ node, timers }: Tainted, nowMs: number): void {
    const pace = this.paceOf(node);
    const modeOf = (taint: Taint): TimerMode => {
      if (!isHealthTaint(taint)) return this.#isEveryNodeLost() ? 'hold' : 'run';
      if (pace === 'paused' || (pace === 'slowed' && !timers.isAdmitted)) return 'reset';
      return this.#isConfirmed ? 'run' : 'hold';
    };
    timers.advance(node, modeOf, nowMs);
  }
}
