/**
 * A timer for background work. It fires after a quiet period without other activity, or at the latest after a maximum
 * delay.
 */
import type { Clock } from '../clock.ts';

/** Timers may fire up to this much early. */
const earlyMs = 1;

export interface DebounceOptions {
  readonly clock: Clock;
  /** The quiet period required before the timer fires. */
  readonly quietMs: number;
  /** The maximum delay after the call of {@link Debounce.await} that scheduled the timer. */
  readonly mostMs: number;
  /** If this returns true when the timer is due, the timer waits for another quiet period, within the maximum delay. */
  readonly isBusy?: (() => boolean) | undefined;
  readonly onLull: () => void;
}

export class Debounce {
  readonly #options: DebounceOptions;
  #firstMs = 0;
  /** The time at which the required quiet period will have passed, unless it is disturbed again. */
  #quietFromMs = Number.NEGATIVE_INFINITY;
  #cancel: (() => void) | undefined;

  constructor(options: DebounceOptions) {
    this.#options = options;
  }

  /** Schedules `onLull`, unless it is already scheduled, and restarts the quiet period. */
  await(): void {
    const { clock, quietMs } = this.#options;
    this.disturb();
    if (this.#cancel) return;
    this.#firstMs = clock.monotonicMs();
    this.#cancel = clock.setTimer(quietMs, this.#look);
  }

  /** Reports other activity, which postpones the timer until at least `forMs` from now, within the maximum delay. */
  disturb(forMs = this.#options.quietMs): void {
    this.#quietFromMs = Math.max(this.#quietFromMs, this.#options.clock.monotonicMs() + forMs);
  }

  cancel(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  readonly #look = (): void => {
    const { clock, mostMs, isBusy, onLull } = this.#options;
    if (this.#quietFromMs - clock.monotonicMs() < earlyMs && isBusy?.()) this.disturb();
    const leftMs = Math.min(this.#quietFromMs, this.#firstMs + mostMs) - clock.monotonicMs();
    if (leftMs >= earlyMs) {
      this.#cancel = clock.setTimer(leftMs, this.#look);
      return;
    }
    this.#cancel = undefined;
    onLull();
  };
}
