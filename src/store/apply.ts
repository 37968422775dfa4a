/**
 * Applies committed commands to the store's state, one at a time. Apply uses no I/O, time or randomness, so every
 * replica computes the same result. A refused command returns an error value and leaves the state unchanged.
 */
import type { Command } from './command.ts';
import { applyLeaseCommand, type LeaseChange } from './lease-commands.ts';
import { maxCompactionKeys } from './limits.ts';
import type { State } from './state.ts';
import { type AppliedEvent, applyTransaction } from './transaction.ts';
import type { HashMark, StoreErrorCode, TransactionResult } from './types.ts';
import { StoreError } from './types.ts';

export type ApplyResult =
  | { readonly type: 'transaction'; readonly result: TransactionResult }
  | {
      readonly type: 'compact';
      /** The key at which the next command of this compaction continues; undefined when the compaction is complete. */
      readonly nextKey: string | undefined;
    }
  | { readonly type: 'lease-grant'; readonly id: bigint; readonly ttlSeconds: number; readonly revision: number }
  | { readonly type: 'lease-revoke'; readonly revision: number }
  /** The renewed TTL of each lease; undefined for a lease that does not exist. */
  | { readonly type: 'lease-keep-alive'; readonly ttlSeconds: readonly (number | undefined)[] }
  | { readonly type: 'lease-expire'; readonly revoked: readonly bigint[] }
  | { readonly type: 'lease-checkpoint' }
  | { readonly type: 'hash-mark'; readonly mark: HashMark }
  /** Holds the result of each command in the batch. */
  | { readonly type: 'batch'; readonly results: readonly ApplyResult[] }
  | { readonly type: 'error'; readonly error: StoreError }
  /** The entry is internal to Raft and carries no command. */
  | { readonly type: 'none' };

/** Receives the side effects of a command. */
export interface Observer {
  /** Called for each change to a key, in the order of the operations. */
  onEvent(event: AppliedEvent): void;
  onLease(change: LeaseChange): void;
  onHashMark(mark: HashMark): void;
}

export function applyCommand(
  state: State,
  position: { readonly index: number; readonly term: number },
  command: Command,
  observer: Observer,
): ApplyResult {
  const { term } = position;
  if (command.fenceTerm !== undefined && command.fenceTerm !== term)
    return refuse(
      'fenced',
      `the write was proposed for term ${command.fenceTerm}, but reached the log in term ${term}`,
    );
  try {
    switch (command.type) {
      case 'transaction':
        return { type: 'transaction', result: applyTransaction(state, command.transaction, observer) };
      case 'compact':
        return compact(state, command);
      case 'hash-mark': {
        const mark = { index: position.index, revision: state.revision, hash: state.hash() };
        observer.onHashMark(mark);
        return { type: 'hash-mark', mark };
      }
      default:
        return applyLeaseCommand(state, command, observer);
    }
  } catch (error) {
    // Returns a StoreError as the result. This is safe because commands throw one only before they change the state.
    if (error instanceof StoreError) return { type: 'error', error };
    throw error;
  }
}

function compact(state: State, command: Command & { type: 'compact' }): ApplyResult {
  const { revision, fromKey, maxUnits, keepsDeletions } = command;
  if (revision > state.revision)
    return refuse(
      'future-revision',
      `cannot compact at revision ${revision}: the current revision is ${state.revision}`,
    );
  state.setCompactedRevision(revision, keepsDeletions);
  const nextKey =
    maxUnits === undefined ? state.compactKeys(fromKey, maxCompactionKeys) : state.compactUnits(fromKey, maxUnits);
  return { type: 'compact', nextKey };
}

function refuse(code: StoreErrorCode, message: string): ApplyResult {
  return { type: 'error', error: new StoreError(code, message) };
}
