/** The commands that the log carries for the store, and the validation of transactions. */
import { maxKeyBytes, maxTransactionDepth, maxTransactionItems, maxValueBytes } from './limits.ts';
import type { KeyRange, Operation, PutOperation, Transaction } from './types.ts';
import { StoreError } from './types.ts';

/**
 * A lease with the renewal count that the leader observed. A decision based on it applies only while the count is
 * unchanged.
 */
export interface SeenLease {
  readonly id: bigint;
  readonly renewals: number;
}

export type Command = {
  /** If set, the command is rejected unless its log entry has this Raft term. */
  readonly fenceTerm?: number | undefined;
} & (
  | { readonly type: 'transaction'; readonly transaction: Transaction }
  | {
      /**
       * Makes history before `revision` unreadable, and frees a bounded amount of it, starting at the key `fromKey`.
       */
      readonly type: 'compact';
      readonly revision: number;
      readonly fromKey: string;
      /** The work budget, see `State.compactUnits`. Absent in commands of format 1, which are bounded by key count. */
      readonly maxUnits?: number | undefined;
      /** Keeps the tombstones of `revision` itself, so that a watch from that revision sees its deletions too. */
      readonly keepsDeletions?: boolean | undefined;
    }
  | { readonly type: 'lease-grant'; readonly id: bigint; readonly ttlSeconds: number }
  | { readonly type: 'lease-revoke'; readonly id: bigint }
  | { readonly type: 'lease-keep-alive'; readonly ids: readonly bigint[] }
  /** Revokes the leases that were not renewed after the leader found them expired. */
  | { readonly type: 'lease-expire'; readonly leases: readonly SeenLease[] }
  /** Records the remaining time of leases, so that restarting all members does not reset them to their full TTL. */
  | {
      readonly type: 'lease-checkpoint';
      readonly leases: readonly (SeenLease & { readonly remainingMs: number })[];
    }
  /** Makes every replica record its state hash at this log position. */
  | { readonly type: 'hash-mark' }
);

const notBytes = /[\u0100-\uffff]/;

/** @throws StoreError invalid, too-large, too-many-operations, duplicate-key */
export function checkTransaction(transaction: Transaction): void {
  const left = { items: 3 * maxTransactionItems };
  checkItems(transaction, left, 1);
  for (const branch of [transaction.success, transaction.failure ?? []]) {
    // Checks for conflicting writes, except in a branch with a single non-nested operation, which cannot have any.
    if (branch.length > 1 || branch[0]?.type === 'transaction') checkIntervals(branch);
  }
}

function checkItems(transaction: Transaction, left: { items: number }, depth: number): void {
  const { compare, success, failure = [] } = transaction;
  if (depth > maxTransactionDepth)
    throw new StoreError('too-many-operations', `transactions are nested more than ${maxTransactionDepth} levels deep`);
  for (const items of [compare, success, failure]) {
    left.items -= items.length;
    if (items.length > maxTransactionItems || left.items < 0)
      throw new StoreError(
        'too-many-operations',
        `the transaction has too many comparisons or operations (${items.length} in one list); the limit is ${maxTransactionItems} per list, and 3 times that in total, including nested transactions`,
      );
  }
  for (const item of compare) {
    checkRange(item);
    if (item.target === 'value') checkValue(item.key, item.operand);
  }
  for (const branch of [success, failure]) {
    for (const operation of branch) {
      if (operation.type === 'put') checkPut(operation);
      else if (operation.type === 'transaction') checkItems(operation.transaction, left, depth + 1);
      else checkRange(operation);
    }
  }
}

function checkPut(put: PutOperation): void {
  checkKey(put.key);
  checkValue(put.key, put.value);
  if (put.ignoreValue && put.value.length > 0)
    throw new StoreError('invalid', 'a put has both a value and ignoreValue');
  if (put.ignoreLease && put.leaseId) throw new StoreError('invalid', 'a put has both a lease and ignoreLease');
}

interface Writes {
  readonly puts: Set<string>;
  readonly deletes: KeyRange[];
}

/**
 * Rejects a branch that puts a key twice, or puts a key in a range that it deletes. The two branches of a nested
 * transaction may put the same key, but one may not put what the other deletes. These are etcd's rules, so the store
 * accepts the same transactions.
 */
function checkIntervals(operations: readonly Operation[]): Writes {
  const puts = new Set<string>();
  const deletes: KeyRange[] = [];
  for (const operation of operations) if (operation.type === 'delete') deletes.push(operation);
  const add = (key: string, exclusive?: Set<string>): void => {
    if (puts.has(key) && !exclusive?.has(key)) throw duplicate(key);
    if (deletes.some((range) => covers(range, key))) throw duplicate(key);
    puts.add(key);
  };
  for (const operation of operations) {
    if (operation.type !== 'transaction') continue;
    const { success, failure = [] } = operation.transaction;
    const then = checkIntervals(success);
    const otherwise = checkIntervals(failure);
    deletes.push(...then.deletes, ...otherwise.deletes);
    for (const key of then.puts) add(key);
    for (const key of otherwise.puts) add(key, then.puts);
  }
  for (const operation of operations) if (operation.type === 'put') add(operation.key);
  return { puts, deletes };
}

function duplicate(key: string): StoreError {
  return new StoreError('duplicate-key', `duplicate key given in txn request: ${JSON.stringify(key)}`);
}

export function covers(range: KeyRange, key: string): boolean {
  if (range.end === undefined) return key === range.key;
  return key >= range.key && (range.end === '' || key < range.end);
}

function checkRange(range: KeyRange): void {
  checkKey(range.key, range.end !== undefined);
  if (range.end !== undefined) checkKey(range.end, true);
}

function checkKey(key: string, mayBeEmpty = false): void {
  if (key.length > maxKeyBytes)
    throw new StoreError(
      'too-large',
      `the key is too long: it has ${key.length} bytes, and the limit is ${maxKeyBytes}`,
    );
  if (key === '' && !mayBeEmpty) throw new StoreError('invalid', 'the key is empty');
  if (notBytes.test(key)) throw new StoreError('invalid', `key ${JSON.stringify(key)} has a character above U+00FF`);
}

function checkValue(key: string, value: Uint8Array): void {
  if (value.length > maxValueBytes)
    throw new StoreError(
      'too-large',
      `the value of ${JSON.stringify(key)} has ${value.length} bytes; the limit is ${maxValueBytes}`,
    );
}

/**
 * Whether either branch of the transaction contains a put, directly or in a nested transaction, and thus may need
 * space.
 */
export function puts(transaction: Transaction): boolean {
  return [transaction.success, transaction.failure ?? []].some((branch) =>
    branch.some((one) => one.type === 'put' || (one.type === 'transaction' && puts(one.transaction))),
  );
}
