/**
 * Tracks why a pod must stop: it was deleted, evicted or rejected, exceeded its deadline, or had already terminated.
 */
import type { PodStatus } from '../../api/generated/types/core-v1.ts';
import type { Rejection } from './admission.ts';
import type { CurrentPod } from './current-pod.ts';
import type { Ending } from './types.ts';

export class PodEnding {
  readonly #pod: CurrentPod;
  #current: Ending | undefined;

  constructor(pod: CurrentPod) {
    this.#pod = pod;
  }

  get current(): Ending | undefined {
    return this.#current;
  }

  /** Updates the state from the Pod object: its deletion, a shortened grace period, or a terminal phase. */
  noteObject(): void {
    const { metadata, status } = this.#pod.wanted;
    if (metadata.deletionTimestamp) {
      const deadlineMs = this.#deletionDeadlineMs();
      if (this.#current?.kind !== 'gone' || deadlineMs < this.#current.deadlineMs)
        this.#current = { kind: 'gone', deadlineMs };
      return;
    }
    if (this.#current || (status?.phase !== 'Failed' && status?.phase !== 'Succeeded')) return;
    const { phase, reason = '', message = '' } = status;
    this.#current = { kind: 'over', phase, reason, message, deadlineMs: this.#nowMs() + this.#pod.graceMs };
  }

  /** Called when the masters no longer assign the pod to this node. */
  unwanted(): void {
    if (this.#current?.kind !== 'gone') this.#current = { kind: 'gone', deadlineMs: this.#deletionDeadlineMs() };
  }

  /** Called when the node evicts the pod. A second eviction can only shorten the grace period. */
  evicted(message: string, graceMs: number): void {
    const deadlineMs = this.#nowMs() + graceMs;
    if (this.#current?.kind === 'over' && this.#current.disrupted && deadlineMs < this.#current.deadlineMs)
      this.#current = { ...this.#current, deadlineMs };
    if (this.#current) return;
    this.#current = { kind: 'over', phase: 'Failed', reason: 'Evicted', message, deadlineMs, disrupted: true };
    this.#pod.event('Warning', 'Evicted', message);
  }

  /** Called when the node rejects the pod at admission. */
  rejected({ reason, message }: Rejection): void {
    const why = `Pod was rejected: ${message}`;
    this.#current = { kind: 'over', phase: 'Failed', reason, message: why, deadlineMs: this.#nowMs() };
    this.#pod.event('Warning', reason, message);
  }

  /**
   * Fails the pod if it has exceeded `activeDeadlineSeconds`. `status` is its last status, which has the start time.
   */
  noteDeadline(status: PodStatus | undefined): void {
    const atMs = this.deadlineMs(status);
    const nowMs = this.#nowMs();
    if (atMs === undefined || nowMs < atMs) return;
    const reason = 'DeadlineExceeded';
    const message = 'Pod was active on the node longer than the specified deadline';
    this.#current = { kind: 'over', phase: 'Failed', reason, message, deadlineMs: nowMs + this.#pod.graceMs };
    this.#pod.event('Normal', reason, message);
  }

  /**
   * Returns when `activeDeadlineSeconds` expires; undefined if there is no deadline, the pod has no start time, or it
   * is already terminating.
   */
  deadlineMs(status: PodStatus | undefined): number | undefined {
    const seconds = this.#pod.wanted.spec.activeDeadlineSeconds;
    if (this.#current || seconds === undefined || status?.startTime === undefined) return undefined;
    return Date.parse(status.startTime) + seconds * 1000;
  }

  #deletionDeadlineMs(): number {
    const graceS = this.#pod.wanted.metadata.deletionGracePeriodSeconds;
    return this.#nowMs() + (graceS === undefined ? this.#pod.graceMs : graceS * 1000);
  }

  #nowMs(): number {
    return this.#pod.context.clock.nowMs();
  }
}
