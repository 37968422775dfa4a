/** Polls all masters for node heartbeats in rounds. Concurrent callers share one round. */

import { runPeriodically } from '../../lib/async/run-periodically.ts';
import type { ControllerContext } from '../runtime/context.ts';
import type { Liveness } from './liveness.ts';

/** Returns the milliseconds since any master last heard from each node, in the order of `nodes`, or -1 for never. */
export type LastSeen = (nodes: string[]) => Promise<number[]>;

/**
 * The number of heartbeat polls per grace period, within the interval limits below. A dead node is detected at most one
 * poll late.
 */
const perGrace = 10;
const minRoundMs = 100;
const maxRoundMs = 1_000;
/** Before a node is declared lost, heartbeats are polled again if the last poll is older than this. */
const maxAnswerAgeMs = 250;

export interface RoundsOptions {
  readonly lastSeen: LastSeen;
  readonly graceMs: number;
  readonly liveness: Liveness;
  readonly nodes: () => string[];
  readonly onAnswered: (nodes: readonly string[]) => void;
}

export class Rounds {
  readonly #context: ControllerContext;
  readonly #options: RoundsOptions;
  #begun = 0;
  #current: Promise<void> | undefined;
  /** The last completed heartbeat poll. */
  #answered = { number: 0, begunMs: Number.NEGATIVE_INFINITY };
  /** For each node, the number of heartbeat polls that had started when the Node object last changed. */
  readonly #begunAtChange = new Map<string, number>();

  constructor(context: ControllerContext, options: RoundsOptions) {
    this.#context = context;
    this.#options = options;
  }

  changed(node: string): void {
    this.#begunAtChange.set(node, this.#begun);
  }

  forget(node: string): void {
    this.#begunAtChange.delete(node);
  }

  async run(): Promise<void> {
    const { clock, logger, signal } = this.#context;
    const roundMs = Math.min(maxRoundMs, Math.max(minRoundMs, this.#options.graceMs / perGrace));
    await runPeriodically({ intervalMs: roundMs, clock, signal }, async () => {
      try {
        await this.#join();
      } catch (error) {
        logger.warn(
          { error: String(error) },
          'cannot query node heartbeats; no further node is marked as lost until a retry succeeds',
        );
      }
    });
  }

  /**
   * Waits for a recent heartbeat poll that started after the node's last change. That change is often the node's
   * return, and an older poll would declare it lost again.
   */
  async younger(node: string): Promise<void> {
    const sinceMs = this.#context.clock.monotonicMs() - maxAnswerAgeMs;
    while (this.#answered.number <= (this.#begunAtChange.get(node) ?? 0) || this.#answered.begunMs < sinceMs)
      await this.#join();
  }

  /** Polls the heartbeats once, or waits for the poll in progress. */
  poll(): Promise<void> {
    return this.#join();
  }

  #join(): Promise<void> {
    this.#current ??= this.#ask().finally(() => {
      this.#current = undefined;
    });
    return this.#current;
  }

  async #ask(): Promise<void> {
    const { clock } = this.#context;
    const { nodes, lastSeen, liveness, onAnswered } = this.#options;
    const round = { number: ++this.#begun, begunMs: clock.monotonicMs() };
    const names = nodes();
    liveness.observe(names, await lastSeen(names), clock.monotonicMs());
    this.#answered = round;
    onAnswered(names);
  }
}
