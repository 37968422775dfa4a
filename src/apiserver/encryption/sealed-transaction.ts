/** Encrypts the values that a transaction puts, and decrypts the values that it returns. */
import type {
  KeyRange,
  KeyValue,
  Operation,
  OperationResult,
  RangeAnswer,
  Transaction,
  TransactionResult,
} from '../../store/types.ts';
import { StoreError } from '../../store/types.ts';
import type { Cipher, CipherList } from './cipher.ts';
import type { EncryptedKinds } from './encrypted-kinds.ts';

type Results = Pick<TransactionResult, 'succeeded' | 'results'>;

export class SealedTransactions {
  readonly #kinds: EncryptedKinds;
  readonly #show: (item: KeyValue) => KeyValue;

  constructor(kinds: EncryptedKinds, show: (item: KeyValue) => KeyValue) {
    this.#kinds = kinds;
    this.#show = show;
  }

  /** Whether the transaction puts, reads or deletes a key that may be encrypted. */
  concerns({ success, failure = [] }: Transaction): boolean {
    return [success, failure].some((branch) =>
      branch.some((one) => (one.type === 'transaction' ? this.concerns(one.transaction) : this.#touches(one))),
    );
  }

  #touches(operation: KeyRange & { readonly type: string }): boolean {
    return this.#kinds.mayTouch(operation.type === 'put' ? { key: operation.key } : operation);
  }

  /** Returns the ciphers that will encrypt the transaction's puts. */
  writers({ success, failure = [] }: Transaction, found = new Set<Cipher>()): Set<Cipher> {
    for (const one of [...success, ...failure]) {
      if (one.type === 'transaction') this.writers(one.transaction, found);
      const writer = one.type === 'put' && this.#kinds.ciphersFor(one.key)?.writer;
      if (writer) found.add(writer);
    }
    return found;
  }

  /** @throws StoreError invalid if the transaction compares an encrypted value */
  seal({ compare, success, failure }: Transaction): Transaction {
    for (const one of compare)
      if (one.target === 'value' && this.#kinds.mayTouch(one))
        throw new StoreError('invalid', `the value of "${one.key}" is encrypted and cannot be compared`);
    const each = (operation: Operation): Operation => this.#sealOne(operation);
    return { compare, success: success.map(each), ...(failure && { failure: failure.map(each) }) };
  }

  #sealOne(operation: Operation): Operation {
    if (operation.type === 'transaction') return { ...operation, transaction: this.seal(operation.transaction) };
    if (operation.type !== 'put' || operation.ignoreValue) return operation;
    const ciphers: CipherList | undefined = this.#kinds.ciphersFor(operation.key);
    return ciphers ? { ...operation, value: ciphers.seal(operation.value, operation.key) } : operation;
  }

  /** Returns the transaction's results with decrypted values. */
  open(transaction: Transaction, { succeeded, results }: Results): OperationResult[] {
    const operations = succeeded ? transaction.success : (transaction.failure ?? []);
    return results.map((result, index) => this.#openOne(operations[index]!, result));
  }

  #openOne(operation: Operation, result: OperationResult): OperationResult {
    if (result.type === 'transaction' && operation.type === 'transaction')
      return { ...result, results: this.open(operation.transaction, result) };
    if (result.type === 'range' && operation.type === 'range') return this.openRange(operation, result);
    if (result.type === 'put' && result.previous) return { ...result, previous: this.#show(result.previous) };
    if (result.type === 'delete' && result.previous) return { ...result, previous: result.previous.map(this.#show) };
    return result;
  }

  openRange<A extends RangeAnswer>(range: KeyRange, answer: A): A {
    return this.#kinds.mayTouch(range) ? { ...answer, items: answer.items.map(this.#show) } : answer;
  }
}
