/**
 * Tracks when leases expire on this replica. Deadlines are not replicated, because clocks differ. Only the leader acts
 * on them, by proposing an expiry to the log.
 *
 * A deadline starts when this replica applies the grant or renewal. That is after the client's request, so a new leader
 * never shortens a lease. Deadlines use a monotonic clock, and exclude time in which clients could not renew: pauses of
 * this process (`delay`) and elections (`extend`). After a restart, a deadline starts from the remaining time of the
 * last checkpoint.
 */
import type { Clock } from '../lib/clock.ts';
import type { SeenLease } from './command.ts';
import type { LeaseChange } from './lease-commands.ts';
import type { LeaseRecord, LeaseTable } from './lease-table.ts';

interface Deadline {
  atMs: number;
  /** The time of the last grant, renewal or checkpoint, or of the restore from a snapshot. */
  knownAtMs: number;
}

export class LeaseClock {
  readonly #clock: Clock;
  readonly #deadlines = new Map<LeaseRecord, Deadline>();
  /** The total length of the process pauses that were reported through `delay`. It does not count against leases. */
  #lostMs = 0;
  /** No lease expires before this time. */
  #earliestMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  changed({ type, lease }: LeaseChange): void {
    if (type === 'revoked') this.#deadlines.delete(lease);
    else this.#start(lease);
  }

  restored(leases: LeaseTable): void {
    this.#deadlines.clear();
    for (const lease of leases.values()) this.#start(lease);
  }

  remainingMs(lease: LeaseRecord): number {
    return (this.#deadlines.get(lease)?.atMs ?? 0) - this.#nowMs();
  }

  /** Gives every lease at least `graceMs` from now, or its full TTL if that is shorter. */
  extend(graceMs: number): void {
    const nowMs = this.#nowMs();
    for (const [lease, deadline] of this.#deadlines)
      deadline.atMs = Math.max(deadline.atMs, nowMs + Math.min(graceMs, lease.ttlSeconds * 1000));
  }

  /** Postpones all deadlines by `lostMs`. */
  delay(lostMs: number): void {
    this.#lostMs += lostMs;
  }

  /** Returns expired leases, until there are `maxLeases` of them or they hold `maxKeys` keys. */
  expired(maxLeases: number, maxKeys: number): SeenLease[] {
    const nowMs = this.#nowMs();
    if (nowMs < this.#earliestMs) return [];
    const expired: SeenLease[] = [];
    let keys = 0;
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const [lease, { atMs }] of this.#deadlines) {
      if (atMs <= nowMs && expired.length < maxLeases && keys < maxKeys) {
        expired.push({ id: lease.id, renewals: lease.renewals });
        keys += lease.keys.size;
      }
      // Expired leases count towards the earliest deadline too, because they stay due until they are revoked.
      if (atMs < earliestMs) earliestMs = atMs;
    }
    this.#earliestMs = earliestMs;
    return expired;
  }

  /**
   * Returns up to `maxLeases` unexpired leases that had no renewal or checkpoint for `ageMs`, with their remaining
   * time.
   */
  unrecorded(ageMs: number, maxLeases: number): (SeenLease & { readonly remainingMs: number })[] {
    const nowMs = this.#nowMs();
    const leases: (SeenLease & { readonly remainingMs: number })[] = [];
    for (const [{ id, renewals }, { atMs, knownAtMs }] of this.#deadlines) {
      if (nowMs - knownAtMs < ageMs || atMs <= nowMs) continue;
      leases.push({ id, renewals, remainingMs: Math.ceil(atMs - nowMs) });
      if (leases.length === maxLeases) break;
    }
    return leases;
  }

  /**
   * Sets the deadline to the lease's recorded remaining time from now. That time was measured earlier, so the lease is
   * not cut short.
   */
  #start(lease: LeaseRecord): void {
    const nowMs = this.#nowMs();
    const atMs = nowMs + lease.remainingMs;
    const deadline = this.#deadlines.get(lease);
    if (deadline) {
      deadline.atMs = atMs;
      deadline.knownAtMs = nowMs;
    } else this.#deadlines.set(lease, { atMs, knownAtMs: nowMs });
    if (atMs < this.#earliestMs) this.#earliestMs = atMs;
  }

  #nowMs(): number {
    return this.#clock.monotonicMs() - this.#lostMs;
  }
}
