/** Records which master reported itself as leader at what time, by polling every master. */

import { sleep } from '../lib/async/sleep.ts';
import type { ChaosTarget } from './types.ts';

export interface Leading {
  readonly master: string;
  readonly term: number;
  readonly startMs: number;
  endMs: number;
}

/** A period in which a master did not respond, so that its role is unknown. */
export interface Unreachable {
  readonly master: string;
  readonly startMs: number;
  endMs: number;
}

const everyMs = 100;

export class LeaderLog {
  readonly stretches: Leading[] = [];
  readonly unreachable: Unreachable[] = [];
  readonly #target: ChaosTarget;
  readonly #nowMs: () => number;
  readonly #controller = new AbortController();
  readonly #running: Promise<void>[] = [];

  constructor(target: ChaosTarget, nowMs: () => number) {
    this.#target = target;
    this.#nowMs = nowMs;
  }

  start(): void {
    for (const master of this.#target.masters) this.#running.push(this.#follow(master));
  }

  async stop(): Promise<void> {
    this.#controller.abort();
    await Promise.all(this.#running);
  }

  /** The number of terms in which the polling saw a leader, excluding the first. */
  get elections(): number {
    return Math.max(0, new Set(this.stretches.map(({ term }) => term)).size - 1);
  }

  async #follow(master: string): Promise<void> {
    let current: Leading | undefined;
    let silence: Unreachable | undefined;
    while (!this.#controller.signal.aborted) {
      const askedMs = this.#nowMs();
      const state = await this.#target.state(master);
      const atMs = this.#nowMs();
      if (state) silence = undefined;
      else if (silence) silence.endMs = atMs;
      else {
        silence = { master, startMs: askedMs, endMs: atMs };
        this.unreachable.push(silence);
      }
      if (state?.role !== 'leader' || state.term !== current?.term) current = undefined;
      if (state?.role === 'leader') {
        if (!current) {
          current = { master, term: state.term, startMs: atMs, endMs: atMs };
          this.stretches.push(current);
        }
        current.endMs = atMs;
      }
      await sleep(everyMs);
    }
  }
}
