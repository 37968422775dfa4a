/** Applies lease commands. It must be deterministic, so that every replica computes the same state. */
import type { ApplyResult, Observer } from './apply.ts';
import type { Command } from './command.ts';
import type { LeaseRecord } from './lease-table.ts';
import { maxLeases, maxLeaseTtlSeconds, minLeaseTtlSeconds } from './limits.ts';
import type { State } from './state.ts';
import { StoreError } from './types.ts';

/** A change to a lease. `lease` is the state after the change, or the last state if it was revoked. */
export interface LeaseChange {
  readonly type: 'granted' | 'renewed' | 'checkpointed' | 'revoked';
  readonly lease: LeaseRecord;
}

type LeaseCommand = Extract<Command, { readonly type: `lease-${string}` }>;

/**
 * @throws StoreError lease-exists, lease-ttl-too-large, lease-not-found, invalid or no-space. The state is then
 * unchanged.
 */
export function applyLeaseCommand(state: State, command: LeaseCommand, observer: Observer): ApplyResult {
  const { leases } = state;
  switch (command.type) {
    case 'lease-grant': {
      const lease = grant(state, command.id, command.ttlSeconds);
      observer.onLease({ type: 'granted', lease });
      return { type: 'lease-grant', id: lease.id, ttlSeconds: lease.ttlSeconds, revision: state.revision };
    }
    case 'lease-revoke': {
      const lease = leases.get(command.id);
      if (!lease) throw new StoreError('lease-not-found', `lease ${command.id} does not exist`);
      revoke(state, lease, observer);
      return { type: 'lease-revoke', revision: state.revision };
    }
    case 'lease-keep-alive': {
      const ttlSeconds = command.ids.map((id) => {
        const lease = leases.get(id);
        if (!lease) return undefined;
        leases.renew(lease);
        observer.onLease({ type: 'renewed', lease });
        return lease.ttlSeconds;
      });
      return { type: 'lease-keep-alive', ttlSeconds };
    }
    case 'lease-expire': {
      const revoked: bigint[] = [];
      for (const { id, renewals } of command.leases) {
        const lease = leases.get(id);
        // Skips a lease that is gone, or was renewed after the leader found it expired. That renewal promised its
        // client that the lease is alive.
        if (lease?.renewals !== renewals) continue;
        revoke(state, lease, observer);
        revoked.push(id);
      }
      return { type: 'lease-expire', revoked };
    }
    case 'lease-checkpoint':
      for (const { id, renewals, remainingMs } of command.leases) {
        const lease = leases.get(id);
        if (lease?.renewals !== renewals) continue;
        leases.checkpoint(lease, remainingMs);
        observer.onLease({ type: 'checkpointed', lease });
      }
      return { type: 'lease-checkpoint' };
  }
}

function grant(state: State, id: bigint, ttlSeconds: number): LeaseRecord {
  if (id === 0n) throw new StoreError('invalid', 'a lease cannot have the ID 0');
  if (ttlSeconds > maxLeaseTtlSeconds)
    throw new StoreError(
      'lease-ttl-too-large',
      `the lease TTL of ${ttlSeconds} s exceeds the limit of ${maxLeaseTtlSeconds} s`,
    );
  if (state.leases.get(id)) throw new StoreError('lease-exists', `lease ${id} already exists`);
  if (state.leases.size >= maxLeases)
    throw new StoreError('no-space', `the store already holds ${maxLeases} leases, which is the limit`);
  return state.leases.add(id, Math.max(ttlSeconds, minLeaseTtlSeconds));
}

/** Removes the lease and deletes its keys in one revision, in key order. */
function revoke(state: State, lease: LeaseRecord, observer: Observer): void {
  const keys = [...lease.keys].sort();
  if (keys.length > 0) {
    const revision = state.revision + 1;
    for (const key of keys) {
      const previous = state.current(key);
      observer.onEvent({ type: 'delete', current: state.delete(key, revision), previous });
    }
    state.advance(revision);
  }
  state.leases.remove(lease);
  observer.onLease({ type: 'revoked', lease });
}
