/** Why one pod has to stop: it is deleted, the node gives it up, its time is over, or it had ended before. */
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

  /** Looks at what the object says. A grace period that got shorter counts. */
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

  /** Masters do not know the pod any more. */
  unwanted(): void {
    if (this.#current?.kind !== 'gone') this.#current = { kind: 'gone', deadlineMs: this.#deletionDeadlineMs() };
  }

  /** The node gives it up. A second eviction can only shorten the grace period. */
  evicted(message: string, graceMs: number): void {
    const deadlineMs = this.#nowMs() + graceMs;
    if (this.#current?.kind === 'over' && this.#current.disrupted && deadlineMs < this.#current.deadlineMs)
      this.#current = { ...this.#current, deadlineMs };
    if (this.#current) return;
    this.#current = { kind: 'over', phase: 'Failed', reason: 'Evicted', message, deadlineMs, disrupted: true };
    this.#pod.event('Warning', 'Evicted', message);
  }

  /** The node never took it. */
  rejected({ reason, message }: Rejection): void {
    const why = `Pod was rejected: ${message}`;
    this.#current = { kind: 'over', phase: 'Failed', reason, message: why, deadlineMs: this.#nowMs() };
    this.#pod.event('Warning', reason, message);
  }

  /** `status`: what was last said of the pod; it knows since when it runs. */
  noteDeadline(status: PodStatus | undefined): void {
    const atMs = this.deadlineMs(status);
    const nowMs = this.#nowMs();
    if (atMs === undefined || nowMs < atMs) return;
    const reason = 'DeadlineExceeded';
    const message = 'Pod was active on the node longer than the specified deadline';
    this.#current = { kind: 'over', phase: 'Failed', reason, message, deadlineMs: nowMs + this.#pod.graceMs };
    this.#pod.event('Normal', reason, message);
  }

  /** When the pod's time is over; undefined when nothing limits it, and once it ends anyway. */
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
