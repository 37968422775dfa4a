/** Injects the planned faults one at a time and heals each. If a step fails, it tries to undo every possible fault. */

import { waitUntil } from '../lib/async/poll.ts';
import { sleep } from '../lib/async/sleep.ts';
import { peerFaults } from './checks/check-freshness.ts';
import { inject, mastersForFailover } from './faults.ts';
import type { PlannedFault } from './plan.ts';
import type { ChaosTarget, FaultKind } from './types.ts';

export interface FaultRecord {
  readonly kind: FaultKind;
  detail: string;
  readonly startMs: number;
  /** The time when healing began. */
  healMs: number;
  /** The time when healing finished. */
  endMs: number;
  /** Whether the fault left no healthy majority, so that writes could not be expected to succeed. */
  breaksQuorum?: boolean;
}

export interface NemesisOptions {
  readonly target: ChaosTarget;
  readonly plan: readonly PlannedFault[];
  /** After this time, only fault kinds that have not run yet are started. */
  readonly durationMs: number;
  /** Milliseconds since the run began. */
  readonly nowMs: () => number;
  readonly signal: AbortSignal;
  readonly leader: () => Promise<string | undefined>;
  /**
   * Waits, for a bounded time, until a write succeeds. A fault that leaves a quorum is not healed before then, because
   * healing it sooner would hide a cluster that cannot recover on its own.
   */
  readonly untilWritable?: () => Promise<void>;
  /** Like `untilWritable`, for watches: waits, for a bounded time, until each watch is current or has been closed. */
  readonly untilWatchesReact?: () => Promise<void>;
  readonly onFault?: (fault: FaultRecord) => void;
}

/** The timeout is long, because the master must start and catch up on a machine that may be busy. */
const servingTimeoutMs = 90_000;
const pollMs = 20;

export class Nemesis {
  readonly faults: FaultRecord[] = [];
  /** Describes failed steps and masters that did not come back. */
  readonly failures: string[] = [];
  readonly #options: NemesisOptions;

  constructor(options: NemesisOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { plan, nowMs, signal, durationMs } = this.#options;
    for (const planned of plan) {
      await this.#sleep(planned.atMs - nowMs());
      if (signal.aborted) return;
      // A slow machine falls behind the plan. After the end of the run, only kinds that have not run yet are injected.
      if (nowMs() >= durationMs && this.faults.some(({ kind }) => kind === planned.kind)) continue;
      try {
        await this.#carryOut(planned);
      } catch (error) {
        this.failures.push(`${planned.kind}: ${error instanceof Error ? error.message : String(error)}`);
        await this.#healAll();
      }
    }
  }

  async #carryOut({ kind, holdMs, seed }: PlannedFault): Promise<void> {
    const { target, nowMs, leader, onFault, untilWritable, untilWatchesReact } = this.#options;
    const startMs = nowMs();
    const fault: FaultRecord = { kind, detail: '', startMs, healMs: startMs, endMs: startMs };
    this.faults.push(fault);
    try {
      const injected = await inject(kind, target, seed, {
        leader,
        untilServing: (master) => this.#untilServing(master),
      });
      fault.detail = injected.detail;
      fault.breaksQuorum = injected.breaksQuorum ?? target.masters.length < mastersForFailover;
      onFault?.(fault);
      await this.#sleep(holdMs);
      if (!fault.breaksQuorum) await untilWritable?.();
      if (!fault.breaksQuorum && peerFaults.includes(kind)) await untilWatchesReact?.();
      fault.healMs = nowMs();
      await injected.heal();
    } finally {
      fault.endMs = nowMs();
    }
  }

  async #untilServing(master: string): Promise<void> {
    const serves = async () => {
      const state = await this.#options.target.state(master);
      return state?.role === 'leader' || state?.role === 'follower';
    };
    if (await waitUntil(serves, { intervalMs: pollMs, timeoutMs: servingTimeoutMs })) return;
    throw new Error(`${master} is still not serving ${servingTimeoutMs} ms after it was started`);
  }

  /** Undoes every possible fault after a step has failed, as far as it can. */
  async #healAll(): Promise<void> {
    const { target } = this.#options;
    const attempts = [
      () => target.block([]),
      ...target.masters.flatMap((master) => [
        () => target.shape(master, undefined),
        () => target.disk(master, undefined),
        () => target.clock(master, 0),
        () => target.resume(master),
        () => target.start(master),
      ]),
    ];
    for (const attempt of attempts) {
      await attempt().catch((error: unknown) => this.failures.push(`heal: ${String(error)}`));
    }
  }

  #sleep(ms: number): Promise<void> {
    const { signal } = this.#options;
    return ms <= 0 ? Promise.resolve() : sleep(ms, { signal });
  }
}
