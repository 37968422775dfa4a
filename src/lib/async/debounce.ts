/** A timer for work that nobody waits for: it comes when other work pauses, and at the latest after a while. */
import type { Clock } from '../clock.ts';

/** Timers may come a fraction of this early. */
const earlyMs = 1;

export interface DebounceOptions {
  readonly clock: Clock;
  /** So long nothing may have happened. */
  readonly quietMs: number;
  /** After the first {@link Debounce.await} it comes all the same. */
  readonly mostMs: number;
  /** Others have much to do then: it waits for as long again. */
  readonly isBusy?: (() => boolean) | undefined;
  readonly onLull: () => void;
}

export class Debounce {
  readonly #options: DebounceOptions;
  #firstMs = 0;
  /** Not before this, if nothing more happens. */
  #quietFromMs = Number.NEGATIVE_INFINITY;
  #cancel: (() => void) | undefined;

  constructor(options: DebounceOptions) {
    this.#options = options;
  }

  /** There is something to do then. */
  await(): void {
    const { clock, quietMs } = this.#options;
    this.disturb();
    if (this.#cancel) return;
    this.#firstMs = clock.monotonicMs();
    this.#cancel = clock.setTimer(quietMs, this.#look);
  }

  /** Other work was done, so this one waits longer: for `quietMs`, unless told otherwise. */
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
