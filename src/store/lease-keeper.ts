/**
 * The lease keeper runs on the leader. At each tick it proposes the expiry of overdue leases, and checkpoints those
 * that had no recent renewal or checkpoint. Each proposal is fenced to the leader's term, and an expiry skips a lease
 * whose renewal precedes it in the log.
 */
import type { Clock } from '../lib/clock.ts';
import type { Command } from './command.ts';
import type { LeaseClock } from './lease-clock.ts';
import { maxLeasesPerCommand } from './limits.ts';

export const leaseTickMs = 200;
/** How often the remaining time of a lease is written to the log, unless the lease was renewed meanwhile. */
export const leaseCheckpointMs = 60_000;
/**
 * A new leader gives every lease at least this much time, or its full TTL if that is shorter, because clients could not
 * renew during the election.
 */
export const leaseGraceMs = 5_000;
/**
 * A tick that is late by more than this counts as a pause of the process. Deadlines are then postponed, because
 * renewals may be waiting in its sockets.
 */
const maxTickDelayMs = 300;
/** An expiry command takes no further leases once those in it hold this many keys. */
const maxKeysPerCommand = 1_000;

export interface LeaseKeeperOptions {
  readonly term: number;
  /** Stops the keeper. */
  readonly signal: AbortSignal;
  /** Called when a proposal fails. The keeper retries at the next tick. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

export function runLeaseKeeper(
  clock: Clock,
  leases: LeaseClock,
  propose: (command: Command) => Promise<unknown>,
  options: LeaseKeeperOptions,
): void {
  const { term: fenceTerm, signal, onError } = options;
  let dueMs = clock.monotonicMs() + leaseTickMs;
  let cancel = (): void => undefined;
  const work = async (): Promise<void> => {
    const expired = leases.expired(maxLeasesPerCommand, maxKeysPerCommand);
    if (expired.length > 0) await propose({ type: 'lease-expire', fenceTerm, leases: expired });
    const unrecorded = leases.unrecorded(leaseCheckpointMs, maxLeasesPerCommand);
    if (unrecorded.length > 0) await propose({ type: 'lease-checkpoint', fenceTerm, leases: unrecorded });
  };
  const schedule = (): void => {
    cancel = clock.setTimer(Math.max(0, dueMs - clock.monotonicMs()), tick);
  };
  let working = false;
  const tick = (): void => {
    const nowMs = clock.monotonicMs();
    if (nowMs - dueMs > maxTickDelayMs) leases.delay(nowMs - dueMs);
    dueMs = nowMs + leaseTickMs;
    schedule();
    if (working) return;
    working = true;
    work()
      .catch((error: unknown) => {
        if (!signal.aborted) onError?.(error);
      })
      .finally(() => {
        working = false;
      });
  };
  leases.extend(leaseGraceMs);
  if (signal.aborted) return;
  signal.addEventListener('abort', () => cancel(), { once: true });
  schedule();
}
