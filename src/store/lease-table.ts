/**
 * The replicated state of leases: their TTL, renewal count and attached keys. A lease expires only through a command in
 * the log; the deadlines are local to each replica (`lease-clock.ts`).
 */
import type { StateHash } from './state-hash.ts';
import type { Version } from './version.ts';

export interface LeaseRecord {
  readonly id: bigint;
  readonly ttlSeconds: number;
  renewals: number;
  /** The remaining time at the grant, or at the last renewal or checkpoint. */
  remainingMs: number;
  readonly keys: Set<string>;
}

/** The memory that is accounted for each lease. Attached keys are accounted separately. */
export const leaseOverheadBytes = 250;

export class LeaseTable {
  readonly #hash: StateHash;
  readonly #leases = new Map<bigint, LeaseRecord>();

  constructor(hash: StateHash) {
    this.#hash = hash;
  }

  get size(): number {
    return this.#leases.size;
  }

  get(id: bigint): LeaseRecord | undefined {
    return this.#leases.get(id);
  }

  /** Returns the leases in the order in which they were granted. */
  values(): Iterable<LeaseRecord> {
    return this.#leases.values();
  }

  add(id: bigint, ttlSeconds: number, renewals = 0, remainingMs = ttlSeconds * 1000): LeaseRecord {
    const lease: LeaseRecord = { id, ttlSeconds, renewals, remainingMs, keys: new Set() };
    this.#leases.set(id, lease);
    this.#hash.addLease(lease);
    return lease;
  }

  remove(lease: LeaseRecord): void {
    this.#leases.delete(lease.id);
    this.#hash.removeLease(lease);
  }

  renew(lease: LeaseRecord): void {
    this.#change(lease, lease.renewals + 1, lease.ttlSeconds * 1000);
  }

  checkpoint(lease: LeaseRecord, remainingMs: number): void {
    this.#change(lease, lease.renewals, Math.min(remainingMs, lease.ttlSeconds * 1000));
  }

  /** Detaches the key from the lease of `before`, and attaches it to the lease of `version`. */
  moveKey(before: Version | undefined, version: Version): void {
    if (before?.leaseId === version.leaseId) return;
    if (before?.leaseId !== undefined) this.#leases.get(before.leaseId)?.keys.delete(before.key);
    if (version.leaseId !== undefined) this.#leases.get(version.leaseId)?.keys.add(version.key);
  }

  #change(lease: LeaseRecord, renewals: number, remainingMs: number): void {
    this.#hash.removeLease(lease);
    lease.renewals = renewals;
    lease.remainingMs = remainingMs;
    this.#hash.addLease(lease);
  }
}
