/**
 * Enforces etcd's rules for transactions: it limits the number of operations, and rejects a key that is put twice, or
 * both put and deleted.
 */
import { covers } from '../../store/command.ts';
import type { KeyRange, Operation, Transaction } from '../../store/types.ts';
import { etcdError } from './errors.ts';
import { maxTransactionOps } from './limits.ts';

/** @throws GrpcError if the transaction has too many operations or conflicting writes */
export function checkTransaction(transaction: Transaction): void {
  checkCount(transaction, maxTransactionOps);
  checkWrites(transaction.success);
  checkWrites(transaction.failure ?? []);
}

function checkCount({ compare, success, failure = [] }: Transaction, allowed: number): void {
  const count = Math.max(compare.length, success.length, failure.length);
  if (count > allowed) throw etcdError('tooManyOps');
  for (const operations of [success, failure])
    for (const operation of operations)
      if (operation.type === 'transaction') checkCount(operation.transaction, allowed - count);
}

interface Writes {
  readonly puts: ReadonlySet<string>;
  readonly deletes: readonly KeyRange[];
}

/**
 * Returns the keys that the operations put and delete. Only one branch of a nested transaction runs, so both may write
 * the same key.
 */
function checkWrites(operations: readonly Operation[]): Writes {
  const puts = new Set<string>();
  const deletes: KeyRange[] = operations.filter((operation) => operation.type === 'delete');
  const own = deletes.slice();
  for (const operation of operations) {
    if (operation.type !== 'transaction') continue;
    const taken = checkWrites(operation.transaction.success);
    const other = checkWrites(operation.transaction.failure ?? []);
    for (const key of taken.puts) add(puts, own, key);
    for (const key of other.puts) if (!taken.puts.has(key)) add(puts, own, key);
    deletes.push(...taken.deletes, ...other.deletes);
  }
  for (const operation of operations) if (operation.type === 'put') add(puts, deletes, operation.key);
  return { puts, deletes };
}

function add(puts: Set<string>, deletes: readonly KeyRange[], key: string): void {
  if (puts.has(key) || deletes.some((range) => covers(range, key))) throw etcdError('duplicateKey');
  puts.add(key);
}
