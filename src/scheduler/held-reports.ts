/**
 * Defers the reports of why pods are pending until the scheduler is idle, for at most about {@link longestHoldMs}. Each
 * report is a write, and a pod that is placed meanwhile needs none.
 */

import { Debounce } from '../lib/async/debounce.ts';
import type { Clock } from '../lib/clock.ts';

const lookAgainMs = 100;
/** After this time the reports are sent, however busy the scheduler is. */
export const longestHoldMs = 10_000;
/** The maximum number of held reports that are sent concurrently. */
const maxInFlight = 64;

export class HeldReports {
  /** The latest report of each pod, by key. */
  readonly #held = new Map<string, () => Promise<void>>();
  readonly #isBusy: () => boolean;
  readonly #lull: Debounce;
  #isSending = false;

  /** `isPressed` returns whether pods are waiting to be decided or bound. */
  constructor(clock: Clock, isPressed: () => boolean) {
    this.#isBusy = isPressed;
    const onLull = () => void this.#sendAll();
    this.#lull = new Debounce({ clock, quietMs: lookAgainMs, mostMs: longestHoldMs, isBusy: isPressed, onLull });
  }

  /**
   * Sends the report now if the scheduler is idle and holds no reports. Otherwise holds it, replacing any earlier one
   * for the pod. `tell` must never reject.
   */
  add(key: string, tell: () => Promise<void>): void {
    if (this.#held.size === 0 && !this.#isBusy()) {
      void tell();
      return;
    }
    this.#lull.await();
    this.#held.set(key, tell);
  }

  /**
   * Drops the report of a pod that was decided again. The quiet period restarts, because more decisions may follow, for
   * example after victims have left.
   */
  drop(key: string): void {
    this.#held.delete(key);
    this.#lull.disturb();
  }

  close(): void {
    this.#held.clear();
    this.#lull.cancel();
  }

  /** Sends the reports that are held now. */
  async #sendAll(): Promise<void> {
    if (this.#isSending) return;
    this.#isSending = true;
    const keys = [...this.#held.keys()];
    for (let first = 0; first < keys.length; first += maxInFlight)
      await Promise.all(keys.slice(first, first + maxInFlight).map((key) => this.#send(key)));
    this.#isSending = false;
    if (this.#held.size > 0) this.#lull.await();
  }

  async #send(key: string): Promise<void> {
    const tell = this.#held.get(key);
    this.#held.delete(key);
    await tell?.();
  }
}
