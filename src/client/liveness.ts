/**
 * Detects a master that has lost power or is frozen. Its connections stay open and silent, exactly like those of a
 * quiet watch or a slow list. The client therefore probes a silent master while requests to it are pending.
 */
import { sleep } from '../lib/async/sleep.ts';

/** A master with pending requests is probed after one to two of these intervals without a response or event. */
export const idleCheckMs = 1_500;

export class Liveness {
  readonly #isDead: () => Promise<boolean>;
  readonly #waiting = new Set<() => void>();
  #wasHeard = false;
  #isChecking = false;

  /** `isDead` probes the master, and never rejects. */
  constructor(isDead: () => Promise<boolean>) {
    this.#isDead = isDead;
  }

  heard(): void {
    this.#wasHeard = true;
  }

  /** Calls `onDead` if a probe finds the master dead before the returned function is called. */
  wait(onDead: () => void): () => void {
    this.#waiting.add(onDead);
    if (!this.#isChecking) void this.#check();
    return () => this.#waiting.delete(onDead);
  }

  stop(): void {
    this.#waiting.clear();
  }

  async #check(): Promise<void> {
    this.#isChecking = true;
    while (this.#waiting.size > 0) {
      this.#wasHeard = false;
      await sleep(idleCheckMs, { ref: false });
      if (this.#wasHeard || this.#waiting.size === 0 || !(await this.#isDead()) || this.#wasHeard) continue;
      const waiting = [...this.#waiting];
      this.#waiting.clear();
      for (const onDead of waiting) onDead();
    }
    this.#isChecking = false;
  }
}
