/**
 * Leader election on a Lease (`coordination.k8s.io`). It follows the rules of client-go, so client-go programs can
 * compete for the same Lease.
 *
 * The timestamps in the Lease are only informational. A candidate takes over a Lease that it has seen unchanged for the
 * lease duration. A leader stops `renewDeadlineMs` after the start of its last successful renewal. Each uses its own
 * monotonic clock. The deadline is shorter than the duration, so the old leader stops before a new one starts.
 */
import type { Lease, LeaseSpec } from '../api/generated/types/coordination-v1.ts';
import { isReason } from '../api/status.ts';
import { resources } from '../api/types.ts';
import { sleep } from '../lib/async/sleep.ts';
import { type Clock, systemClock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import type { ApiClient } from './types.ts';

export interface ElectionTimes {
  /** Must be a whole number of seconds, because the Lease stores seconds. */
  readonly leaseDurationMs: number;
  readonly renewDeadlineMs: number;
  readonly retryPeriodMs: number;
}

/** The defaults of the Kubernetes components. */
export const defaultElectionTimes: ElectionTimes = {
  leaseDurationMs: 15_000,
  renewDeadlineMs: 10_000,
  retryPeriodMs: 2_000,
};

/** Candidates wait a random extra time of up to this many retry periods, so that their attempts do not coincide. */
const jitter = 1.2;

export interface LeaderElectionOptions {
  /** The client's request timeout should be much shorter than the renew deadline. */
  readonly client: Pick<ApiClient, 'get' | 'create' | 'update'>;
  readonly lease: { readonly namespace: string; readonly name: string };
  /** Must be unique to this process, and not be reused after a restart. */
  readonly identity: string;
  readonly times?: ElectionTimes | undefined;
  readonly logger: Logger;
  readonly clock?: Clock | undefined;
  readonly random?: (() => number) | undefined;
}

export interface Election {
  /**
   * Whether this process may still write. It does not depend on a timer, so it is also correct after a process pause.
   */
  readonly isLeading: boolean;
  /** The identity of the last known leader. */
  readonly holder: string | undefined;
  /** The number of leader changes. */
  readonly transitions: number;
  /** Resolves to true once this process is the leader, or to false if the signal aborts first. */
  acquire(signal: AbortSignal): Promise<boolean>;
  /** Renews the lease until the signal aborts or leadership is lost. */
  hold(signal: AbortSignal): Promise<void>;
  /**
   * Releases the lease, so that the next leader need not wait. Call it only after all of this leader's writes have
   * stopped.
   */
  release(): Promise<void>;
}

/** An election that always wins, for a process that runs as a single instance. */
export const noElection: Election = {
  isLeading: true,
  holder: undefined,
  transitions: 0,
  acquire: (signal) => Promise.resolve(!signal.aborted),
  hold: (signal) =>
    new Promise((resolve) => {
      if (signal.aborted) resolve();
      else signal.addEventListener('abort', () => resolve(), { once: true });
    }),
  release: () => Promise.resolve(),
};

export class LeaderElection implements Election {
  readonly #options: LeaderElectionOptions;
  readonly #times: ElectionTimes;
  readonly #clock: Clock;
  #lease: Lease | undefined;
  /** The last observed lease record, and when it last changed. */
  #seen = { record: '', atMs: 0 };
  #renewedMs = Number.NEGATIVE_INFINITY;
  /** The latest attempt to acquire or renew. It keeps running after its caller stops waiting. */
  #attempt: Promise<boolean> = Promise.resolve(false);

  /** @throws RangeError for invalid timings, such as those that would allow two leaders */
  constructor(options: LeaderElectionOptions) {
    this.#options = options;
    this.#times = options.times ?? defaultElectionTimes;
    this.#clock = options.clock ?? systemClock;
    const { leaseDurationMs, renewDeadlineMs, retryPeriodMs } = this.#times;
    if (leaseDurationMs < 1_000 || leaseDurationMs % 1_000 !== 0)
      throw new RangeError('the lease duration must be a whole number of seconds, and at least 1 s');
    if (leaseDurationMs <= renewDeadlineMs)
      throw new RangeError('the lease duration must be longer than the renew deadline');
    if (retryPeriodMs <= 0 || renewDeadlineMs <= jitter * retryPeriodMs)
      throw new RangeError(
        `the retry period must be positive, and the renew deadline must be longer than ${jitter} times the retry period`,
      );
  }

  get isLeading(): boolean {
    return this.#clock.monotonicMs() - this.#renewedMs < this.#times.renewDeadlineMs;
  }

  get holder(): string | undefined {
    return this.#lease?.spec?.holderIdentity;
  }

  get transitions(): number {
    return this.#lease?.spec?.leaseTransitions ?? 0;
  }

  async acquire(signal: AbortSignal): Promise<boolean> {
    const { random = Math.random } = this.#options;
    while (!signal.aborted) {
      if (await this.#tryOnce()) return true;
      await sleep(this.#times.retryPeriodMs * (1 + jitter * random()), { clock: this.#clock, signal });
    }
    return false;
  }

  async hold(signal: AbortSignal): Promise<void> {
    const { renewDeadlineMs, retryPeriodMs } = this.#times;
    while (!signal.aborted && this.isLeading) {
      await sleep(retryPeriodMs, { clock: this.#clock, signal });
      if (signal.aborted) return;
      const over = new AbortController();
      const leftMs = this.#renewedMs + renewDeadlineMs - this.#clock.monotonicMs();
      // A hanging request must not keep `hold` running after leadership has expired.
      const deadline = sleep(Math.max(0, leftMs), {
        clock: this.#clock,
        signal: AbortSignal.any([signal, over.signal]),
      });
      await Promise.race([this.#tryOnce(), deadline]);
      over.abort();
    }
  }

  async release(): Promise<void> {
    // Waits for the pending attempt, which could otherwise reacquire the lease after the release.
    await this.#attempt;
    const lease = this.#lease;
    const wasLeading = this.isLeading;
    this.#renewedMs = Number.NEGATIVE_INFINITY;
    if (!wasLeading || !lease) return;
    const now = microTime(this.#clock.nowMs());
    const { leaseTransitions } = lease.spec!;
    const spec: LeaseSpec = { leaseTransitions, leaseDurationSeconds: 1, acquireTime: now, renewTime: now };
    try {
      this.#lease = await this.#options.client.update<Lease>(resources.leases, { ...lease, spec });
    } catch (error) {
      this.#options.logger.warn(
        { error: String(error) },
        'could not release the lease; other candidates may have to wait until it expires',
      );
    }
  }

  #tryOnce(): Promise<boolean> {
    this.#attempt = this.#attempt.then(() => this.#try());
    return this.#attempt;
  }

  async #try(): Promise<boolean> {
    const { client, lease: key, identity, logger } = this.#options;
    const startedMs = this.#clock.monotonicMs();
    try {
      // Fast path: the leader renews without reading the lease first, because usually no other process has modified it.
      if (this.isLeading && (await this.#write(this.#lease, startedMs).catch(() => false))) return true;
      const lease = await client.get<Lease>(resources.leases, key).catch((error: unknown) => {
        if (isReason(error, 'NotFound')) return undefined;
        throw error;
      });
      if (lease) this.#see(lease);
      const { holderIdentity, leaseDurationSeconds = 0 } = lease?.spec ?? {};
      const isOver = this.#clock.monotonicMs() - this.#seen.atMs >= leaseDurationSeconds * 1_000;
      if (holderIdentity && holderIdentity !== identity && !isOver) {
        this.#renewedMs = Number.NEGATIVE_INFINITY;
        return false;
      }
      return await this.#write(lease, startedMs);
    } catch (error) {
      logger.warn({ lease: key.name, error: String(error) }, 'the lease could not be read or written');
      return false;
    }
  }

  async #write(before: Lease | undefined, startedMs: number): Promise<boolean> {
    const { client, lease: metadata, identity } = this.#options;
    const now = microTime(this.#clock.nowMs());
    const isOurs = before?.spec?.holderIdentity === identity;
    const spec: LeaseSpec = {
      ...before?.spec,
      holderIdentity: identity,
      leaseDurationSeconds: this.#times.leaseDurationMs / 1_000,
      acquireTime: isOurs ? before.spec?.acquireTime : now,
      renewTime: now,
      leaseTransitions: before ? (before.spec?.leaseTransitions ?? 0) + (isOurs ? 0 : 1) : 0,
    };
    const written = before
      ? await client.update<Lease>(resources.leases, { ...before, spec })
      : await client.create<Lease>(resources.leases, {
          apiVersion: 'coordination.k8s.io/v1',
          kind: 'Lease',
          metadata,
          spec,
        });
    this.#see(written);
    this.#renewedMs = startedMs;
    return true;
  }

  #see(lease: Lease): void {
    this.#lease = lease;
    const record = JSON.stringify(lease.spec);
    if (record !== this.#seen.record) this.#seen = { record, atMs: this.#clock.monotonicMs() };
  }
}

/** Formats a time as `metav1.MicroTime`. */
const microTime = (ms: number) => new Date(ms).toISOString().replace('Z', '000Z');
