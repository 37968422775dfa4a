/**
 * Tracks which volumes need periodic republishing (`requiresRepublish`), and when it is due. Drivers mostly use it to
 * get a new service account token before the old one expires.
 */
import type { Clock } from '../../../lib/clock.ts';

export const REPUBLISH_MS = 90_000;

interface Next {
  isDue: boolean;
  readonly cancel: () => void;
}

export class Republishing {
  readonly #clock: Clock;
  readonly #onDue: (podUid: string) => void;
  /** The republishing state, by pod UID and then by volume. */
  readonly #pods = new Map<string, Map<string, Next>>();

  constructor(clock: Clock, onDue: (podUid: string) => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  /** Whether the volume must be republished now. True for an unknown volume, as after an agent restart. */
  isDue(podUid: string, volume: string): boolean {
    return this.#pods.get(podUid)?.get(volume)?.isDue ?? true;
  }

  told(podUid: string, volume: string, isWanted: boolean): void {
    let volumes = this.#pods.get(podUid);
    if (!volumes) {
      volumes = new Map();
      this.#pods.set(podUid, volumes);
    }
    volumes.get(volume)?.cancel();
    const due = () => {
      next.isDue = true;
      this.#onDue(podUid);
    };
    const cancel = isWanted ? this.#clock.setTimer(REPUBLISH_MS, due) : () => undefined;
    const next: Next = { isDue: false, cancel };
    volumes.set(volume, next);
  }

  forget(podUid: string): void {
    for (const { cancel } of this.#pods.get(podUid)?.values() ?? []) cancel();
    this.#pods.delete(podUid);
  }

  stop(): void {
    for (const podUid of [...this.#pods.keys()]) this.forget(podUid);
  }
}
