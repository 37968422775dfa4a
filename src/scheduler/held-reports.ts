/**
 * Why pods wait is told after the pods that can have a node have got it: each report is a write, and of a pod that is
 * placed meanwhile none is needed.
 */

import { Debounce } from '../lib/async/debounce.ts';
import type { Clock } from '../lib/clock.ts';

const lookAgainMs = 100;
/** They are told then, however much there is to do. */
export const longestHoldMs = 10_000;
/** Reports on their way at the same time. */
const toldAtOnce = 64;

export class HeldReports {
  /** The last one of each pod, by key. */
  readonly #held = new Map<string, () => Promise<void>>();
  readonly #isPressed: () => boolean;
  readonly #lull: Debounce;
  #isTelling = false;

  /** `isPressed`: pods are waiting to be decided or bound. */
  constructor(clock: Clock, isPressed: () => boolean) {
    this.#isPressed = isPressed;
    const onLull = () => void this.#tellAll();
    this.#lull = new Debounce({ clock, quietMs: lookAgainMs, mostMs: longestHoldMs, isBusy: isPressed, onLull });
  }

  /** In place of what is held of that pod. `tell` never rejects. */
  add(key: string, tell: () => Promise<void>): void {
    if (this.#held.size === 0 && !this.#isPressed()) {
      void tell();
      return;
    }
    this.#lull.await();
    this.#held.set(key, tell);
  }

  /** The pod was decided anew. Others may follow in a moment, as when their victims have just gone. */
  drop(key: string): void {
    this.#held.delete(key);
    this.#lull.disturb();
  }

  close(): void {
    this.#held.clear();
    this.#lull.cancel();
  }

  /** Those that are held now. */
  async #tellAll(): Promise<void> {
    if (this.#isTelling) return;
    this.#isTelling = true;
    const keys = [...this.#held.keys()];
    for (let first = 0; first < keys.length; first += toldAtOnce)
      await Promise.all(keys.slice(first, first + toldAtOnce).map((key) => this.#tell(key)));
    this.#isTelling = false;
    if (this.#held.size > 0) this.#lull.await();
  }

  async #tell(key: string): Promise<void> {
    const tell = this.#held.get(key);
    this.#held.delete(key);
    await tell?.();
  }
}
