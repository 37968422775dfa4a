/**
 * The agent's side of its node's volume lease. It does no I/O, and all times must come from a clock that keeps running
 * while the machine is suspended.
 */
import type { LeaseAnswer, LeaseAsk } from './answer.ts';
import { leaseMs } from './terms.ts';

export interface HeldLeaseState {
  readonly epoch: string;
  readonly untilMs: number;
}

export class HeldLease {
  #epoch: string;
  #untilMs: number;
  /** The send time of the request whose response established the current epoch. */
  #begunMs = Number.NEGATIVE_INFINITY;

  /** `state` comes from a previous agent process since the machine's last boot. */
  constructor(state: HeldLeaseState = { epoch: '', untilMs: Number.NEGATIVE_INFINITY }) {
    this.#epoch = state.epoch;
    this.#untilMs = state.untilMs;
  }

  get state(): HeldLeaseState {
    return { epoch: this.#epoch, untilMs: this.#untilMs };
  }

  leftMs(nowMs: number): number {
    return this.#untilMs - nowMs;
  }

  /** `hasVolumes` is true if any volume under the lease may be mounted. */
  ask(nowMs: number, hasVolumes: boolean): LeaseAsk {
    return { askedMs: nowMs, epoch: hasVolumes ? this.#epoch : '' };
  }

  take({ askedMs, epoch, granted }: LeaseAnswer, hasVolumes: boolean): void {
    if (epoch !== this.#epoch) {
      // Ignores a late response to a request that is no newer than the one that established the current epoch.
      if (askedMs <= this.#begunMs) return;
      // A different epoch means that the lease was revoked. Everything mounted under it must be released before the new
      // epoch is adopted.
      this.#untilMs = Number.NEGATIVE_INFINITY;
      if (hasVolumes || !granted) return;
      this.#epoch = epoch;
      this.#begunMs = askedMs;
    }
    if (granted) this.#untilMs = Math.max(this.#untilMs, askedMs + leaseMs);
  }
}
