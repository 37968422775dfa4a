/**
 * Decides whether this master may serve watches. Clients' watches, `/readyz`, agent sessions and the master's endpoint
 * in the Service `default/kubernetes` all depend on this state. It does no I/O of its own, so the simulator can run it.
 *
 * A watch reads only the local replica, so a master that is cut off would keep it open and silent. The proof that the
 * replica is current is a linearizable read, which needs a leader, a quorum and an applied log.
 */
import { setMaxListeners } from 'node:events';
import type { Clock } from '../../lib/clock.ts';
import type { Serving } from '../../lib/cluster-protocol/serving.ts';
import type { Proposer } from '../../raft/types.ts';

/** Without a leader for this long, the master stops serving watches. */
export const leaderlessLimitMs = 3_000;
/**
 * Without a successful linearizable read for this long, the master stops serving watches. This also detects one-way
 * partitions and stalled replication.
 */
export const unconfirmedLimitMs = 6_000;
/**
 * The longer limit for a busy master, whose reads may be merely slow and whose clients would add load to the others.
 */
export const busyUnconfirmedLimitMs = 3 * unconfirmedLimitMs;
const tickMs = 500;
const readIntervalMs = 1_000;
const readTimeoutMs = 5_000;

/**
 * The phases other than `serving`:
 *
 * - `starting`: no read has succeeded yet. Watches are served, because the limits above already apply.
 * - `leaderless`: there was no leader for `leaderlessLimitMs`.
 * - `isolated`: no read succeeded within its limit.
 *
 * Only a successful read returns the master to `serving`.
 */
export type ServingPhase = 'starting' | 'serving' | 'leaderless' | 'isolated';

const staleReasons: Partial<Record<ServingPhase, string>> = {
  leaderless: 'this master has had no leader for several seconds, so its data may be stale',
  isolated: 'this master cannot confirm with a quorum that its data is current',
};

export interface ServingOptions {
  readonly raft: Pick<Proposer<unknown>, 'leadership' | 'onLeadership' | 'readBarrier'>;
  readonly clock: Clock;
  /** Stops the timer. The phase then stays as it is. */
  readonly signal: AbortSignal;
  readonly isBusy?: (() => boolean) | undefined;
  /** Added to the limits: how much longer an election may take because of slow disks or a long election timeout. */
  readonly slowElectionMs?: (() => number) | undefined;
}

export class ServingState implements Serving {
  readonly #options: ServingOptions;
  readonly #listeners = new Set<() => void>();
  #phase: ServingPhase = 'starting';
  #watches = newWatchController();
  // Both durations count ticks, so a pause of this process counts as one tick however long it was.
  #leaderlessMs = 0;
  #unconfirmedMs = 0;
  #pendingReads = 0;
  #cancelTick: (() => void) | undefined;

  constructor(options: ServingOptions) {
    this.#options = options;
    const { raft, signal } = options;
    const unsubscribe = raft.onLeadership(({ leaderId }) => {
      if (leaderId === undefined) return;
      this.#leaderlessMs = 0;
      if (this.#phase !== 'serving') this.#read();
    });
    const stop = () => {
      unsubscribe();
      this.#cancelTick?.();
    };
    signal.addEventListener('abort', stop, { once: true });
    this.#read();
    this.#scheduleTick();
  }

  get phase(): ServingPhase {
    return this.#phase;
  }

  staleReason(): string | undefined {
    return staleReasons[this.#phase];
  }

  watchSignal(): AbortSignal {
    return this.#watches.signal;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #scheduleTick(): void {
    if (!this.#options.signal.aborted) this.#cancelTick = this.#options.clock.setTimer(tickMs, () => this.#tick());
  }

  #tick(): void {
    const { raft, isBusy, slowElectionMs } = this.#options;
    const extraMs = slowElectionMs?.() ?? 0;
    const readLimitMs = isBusy?.() ? busyUnconfirmedLimitMs : unconfirmedLimitMs;
    this.#unconfirmedMs += tickMs;
    this.#leaderlessMs = raft.leadership().leaderId === undefined ? this.#leaderlessMs + tickMs : 0;
    if (this.#unconfirmedMs >= readLimitMs + extraMs) this.#enter('isolated');
    else if (this.#phase !== 'isolated' && this.#leaderlessMs >= leaderlessLimitMs + extraMs) this.#enter('leaderless');
    if (this.#pendingReads === 0 && this.#unconfirmedMs >= readIntervalMs) this.#read();
    this.#scheduleTick();
  }

  #read(): void {
    const { raft, signal } = this.#options;
    this.#pendingReads++;
    const settle = (isConfirmed: boolean) => {
      this.#pendingReads--;
      if (!isConfirmed || signal.aborted) return;
      this.#unconfirmedMs = 0;
      this.#enter('serving');
    };
    raft.readBarrier({ signal, timeoutMs: readTimeoutMs }).then(
      () => settle(true),
      () => settle(false),
    );
  }

  #enter(phase: ServingPhase): void {
    if (phase === this.#phase) return;
    this.#phase = phase;
    if (phase === 'serving' && this.#watches.signal.aborted) this.#watches = newWatchController();
    // Listeners come first: a client must be told to leave its connection before its watch ends and it opens another.
    for (const listener of [...this.#listeners]) listener();
    if (phase !== 'serving') this.#watches.abort();
  }
}

function newWatchController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}
