/**
 * The pending pods, in three parts as in kube-scheduler. Except while it is being tried, a queued pod is in exactly
 * one:
 *
 * - active: to be tried now, in the order of the QueueSort plugin, then by age;
 * - backing off: failed for a transient reason, and waits from 1 s, doubling to 10 s; or waits for its victims;
 * - unschedulable: fits on no node, and is retried after a relevant event or at the latest after
 *   `unschedulableRetryMs`.
 */

import { backoffMs } from '../lib/async/backoff.ts';
import type { Clock } from '../lib/clock.ts';
import type { ClusterEvent } from './framework/plugin.ts';
import { Heap } from './heap.ts';
import { type Hopeless, Parked } from './parked.ts';
import { prioritySort } from './plugins/priority-sort/index.ts';
import type { PodInfo } from './types.ts';

export const firstBackoffMs = 1_000;
export const longestBackoffMs = 10_000;
export const unschedulableRetryMs = 5 * 60_000;
/** The active heap is compacted when its stale entries outnumber its live ones by this many. */
const maxStale = 1_000;

interface Waiting {
  pod: PodInfo;
  attempts: number;
  sequence: number;
  /** When the pod's last attempt ended, or 0 if `add` has just activated it. */
  triedAtMs: number;
  /**
   * The node on which pods were preempted for this pod, or an empty string. A nominated pod is woken without a backoff.
   */
  nominatedNode: string;
  /** When the pod's backoff ends. */
  dueAtMs: number;
}

const anyEvent: Hopeless = { message: '', refusedBy: new Set(), isShared: false };

export class SchedulingQueue {
  readonly #clock: Clock;
  readonly #wake: () => void;
  /**
   * The active pods. Removed pods stay in the heap `#order` until they are popped or the heap is compacted. Compaction
   * is needed because nothing is popped while another replica leads.
   */
  readonly #active = new Map<string, Waiting>();
  readonly #order: Heap<Waiting>;
  readonly #backingOff = new Map<string, Waiting>();
  readonly #due = new Heap<Waiting>((a, b) => a.dueAtMs - b.dueAtMs);
  readonly #unschedulable = new Parked<Waiting>();
  /** The nominated pods in `#backingOff`, by node. */
  readonly #nominated = new Map<string, Set<Waiting>>();
  #sequence = 0;
  /** The pods that have been popped and are being tried. */
  readonly #tried = new Map<string, Pick<Waiting, 'attempts' | 'sequence'>>();
  #cancelTimer: (() => void) | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;

  /** `wake` is called whenever there may be something to pop. */
  constructor(clock: Clock, wake: () => void, compare: (a: PodInfo, b: PodInfo) => number = prioritySort.compare!) {
    this.#clock = clock;
    this.#wake = wake;
    this.#order = new Heap((a, b) => compare(a.pod, b.pod) || a.sequence - b.sequence);
  }

  /** Adds a new pod, or updates a pending one, which may have become schedulable. */
  add(pod: PodInfo): void {
    const known = this.#active.get(pod.key) ?? this.#backingOff.get(pod.key);
    if (known && known.pod.priority === pod.priority) {
      known.pod = pod;
      return;
    }
    const attempts = this.#take(pod.key)?.attempts ?? 0;
    this.#activate({ ...this.#waiting(pod, attempts), triedAtMs: 0 });
  }

  remove(key: string): void {
    const waiting = this.#take(key);
    if (waiting) this.placed(waiting.pod);
  }

  /** Called after `pod` was placed or removed. Requeues the next identical pod that is parked behind it. */
  placed(pod: PodInfo): void {
    const next = this.#unschedulable.after(pod);
    if (next) this.#backOff(next);
  }

  /**
   * Removes up to `limit` active pods, best first. Each counts as being tried until {@link done}, {@link retry},
   * {@link park} or {@link nominate}.
   */
  pop(limit: number): PodInfo[] {
    const chosen: PodInfo[] = [];
    while (chosen.length < limit) {
      const waiting = this.#order.pop();
      if (!waiting) break;
      const { pod, attempts, sequence } = waiting;
      if (this.#active.get(pod.key) !== waiting) continue;
      this.#active.delete(pod.key);
      this.#tried.set(pod.key, { attempts: attempts + 1, sequence });
      chosen.push(pod);
    }
    return chosen;
  }

  /**
   * Ends the attempt on a popped pod, for example because it was placed or deleted. Returns its number of attempts, or
   * 0 if it was not being tried.
   */
  done(key: string): number {
    const attempts = this.#tried.get(key)?.attempts ?? 0;
    this.#tried.delete(key);
    return attempts;
  }

  /** Requeues a pod with backoff after a failed attempt. */
  retry(pod: PodInfo): void {
    this.#backOff(this.#back(pod));
  }

  /** Parks a pod that fits on no node until a relevant event occurs. */
  park(pod: PodInfo, why: Hopeless = anyEvent): void {
    const waiting = this.#back(pod);
    this.#unschedulable.add(waiting, why, waiting.triedAtMs);
    this.#wakeAt(waiting.triedAtMs + unschedulableRetryMs);
  }

  /**
   * Holds a pod until a pod leaves its nominated node, any node changes, or `unschedulableRetryMs` passes. It keeps its
   * queue position, ahead of the pods that must respect its nomination.
   */
  nominate(pod: PodInfo, nominatedNode: string): void {
    const { sequence = this.#sequence++ } = this.#tried.get(pod.key) ?? {};
    const waiting = { ...this.#back(pod), sequence, nominatedNode };
    this.#sleep(waiting, waiting.triedAtMs + unschedulableRetryMs);
    const there = this.#nominated.get(nominatedNode);
    if (there) there.add(waiting);
    else this.#nominated.set(nominatedNode, new Set([waiting]));
  }

  /** Returns why an identical parked pod is unschedulable, unless an event since then may have changed that. */
  hopeless(pod: PodInfo): Hopeless | undefined {
    return this.#unschedulable.known(pod);
  }

  /** Whether any pod may be waiting for events of this type. */
  awaits(type: ClusterEvent['type']): boolean {
    return this.#nominated.size > 0 || this.#unschedulable.awaits(type);
  }

  /**
   * Retries the pods that the event may have helped: nominated pods at once, and parked pods usually after their
   * remaining backoff. Without an event, it retries all of them.
   */
  clusterChanged(event?: ClusterEvent): void {
    if (event?.type === 'pod-gone') this.wakeNominated(event.node.name);
    else if (!event || event.type === 'node-changed')
      for (const nodeName of [...this.#nominated.keys()]) this.wakeNominated(nodeName);
    const cured = event ? this.#unschedulable.curedBy(event) : this.#unschedulable.olderThan(Number.POSITIVE_INFINITY);
    // Skip the backoff when a specific claim changed, because that is usually the event that the pod was waiting for.
    const isAwaited = event?.type === 'volume-changed' && event.claim !== undefined;
    for (const waiting of cured) {
      if (isAwaited) this.#activate(waiting);
      else this.#backOff(waiting);
    }
  }

  /** Activates the pods that are nominated for the node. */
  wakeNominated(nodeName: string): void {
    for (const waiting of [...(this.#nominated.get(nodeName) ?? [])]) {
      this.#take(waiting.pod.key);
      this.#activate(waiting);
    }
  }

  get size(): { active: number; backingOff: number; unschedulable: number } {
    return { active: this.#active.size, backingOff: this.#backingOff.size, unschedulable: this.#unschedulable.size };
  }

  /** Cancels the queue's timer and drops the active and backing-off pods. */
  close(): void {
    this.#cancelTimer?.();
    this.#active.clear();
    this.#backingOff.clear();
    this.#nominated.clear();
  }

  #back(pod: PodInfo): Waiting {
    return this.#waiting(pod, this.done(pod.key) || 1);
  }

  #waiting(pod: PodInfo, attempts: number): Waiting {
    const triedAtMs = this.#clock.monotonicMs();
    return { pod, attempts, sequence: this.#sequence++, triedAtMs, nominatedNode: '', dueAtMs: 0 };
  }

  #backOff(waiting: Waiting): void {
    const pauseMs = backoffMs(waiting.attempts - 1, firstBackoffMs, longestBackoffMs);
    const dueAtMs = waiting.triedAtMs + pauseMs;
    if (dueAtMs <= this.#clock.monotonicMs()) this.#activate(waiting);
    else this.#sleep(waiting, dueAtMs);
  }

  #sleep(waiting: Waiting, dueAtMs: number): void {
    waiting.dueAtMs = dueAtMs;
    this.#backingOff.set(waiting.pod.key, waiting);
    this.#due.push(waiting);
    this.#wakeAt(dueAtMs);
  }

  #activate(waiting: Waiting): void {
    this.#active.set(waiting.pod.key, waiting);
    if (this.#order.size > 2 * this.#active.size + maxStale)
      this.#order.retain((one) => one !== waiting && this.#active.get(one.pod.key) === one);
    this.#order.push(waiting);
    this.#wake();
  }

  #take(key: string): Waiting | undefined {
    const waiting = this.#active.get(key) ?? this.#backingOff.get(key) ?? this.#unschedulable.get(key);
    this.#active.delete(key);
    this.#backingOff.delete(key);
    this.#unschedulable.delete(key);
    const there = this.#nominated.get(waiting?.nominatedNode ?? '');
    if (waiting && there?.delete(waiting) && there.size === 0) this.#nominated.delete(waiting.nominatedNode);
    return waiting;
  }

  /** Keeps a single timer, set to the earliest deadline. */
  #wakeAt(atMs: number): void {
    if (atMs >= this.#timerAtMs) return;
    this.#cancelTimer?.();
    this.#timerAtMs = atMs;
    this.#cancelTimer = this.#clock.setTimer(atMs - this.#clock.monotonicMs(), () => this.#timePassed());
  }

  #timePassed(): void {
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    const nowMs = this.#clock.monotonicMs();
    for (let next = this.#due.peek(); next && next.dueAtMs <= nowMs; next = this.#due.peek()) {
      this.#due.pop();
      if (this.#backingOff.get(next.pod.key) !== next) continue;
      this.#take(next.pod.key);
      this.#activate(next);
    }
    for (const waiting of this.#unschedulable.olderThan(nowMs - unschedulableRetryMs)) this.#activate(waiting);
    const oldestMs = this.#unschedulable.oldestMs;
    const next = Math.min(
      this.#due.peek()?.dueAtMs ?? Number.POSITIVE_INFINITY,
      (oldestMs ?? Number.POSITIVE_INFINITY) + unschedulableRetryMs,
    );
    if (Number.isFinite(next)) this.#wakeAt(next);
  }
}
