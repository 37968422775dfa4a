/**
 * The API server's view of the store. Values of encrypted kinds are encrypted before they are proposed, and decrypted
 * on read. For a value that was written encrypted, the log, snapshots, backups, the value file and etcd clients see
 * only ciphertext, which is identical on all replicas. Other kinds pass through.
 */

import { GenerationalCache } from '../../lib/cache/generational-cache.ts';
import { BufferArena } from '../../lib/runtime-tuning/buffer-arena.ts';
import {
  allocateEncodingSlot,
  type CallOptions,
  type KeyValue,
  type ObjectStore,
  type RangeRequest,
  type RangeResult,
  StoreError,
  type Transaction,
  type TransactionResult,
  type Watch,
  type WatchBatch,
  type WatchEvent,
  type WatchHandlers,
  type WatchRequest,
  type WriteOptions,
} from '../../store/types.ts';
import type { CipherList } from './cipher.ts';
import type { EncryptedKinds } from './encrypted-kinds.ts';
import type { KeyLearner } from './key-learner.ts';
import { SealedTransactions } from './sealed-transaction.ts';

/** The size of the cache of decrypted values, which lets repeated reads skip decryption. */
const openedBudgetBytes = 8 * 1024 * 1024;
/** The maximum number of attempts for a write that keeps conflicting with a change of the data keys. */
const maxRaces = 8;

const openedSlot = allocateEncodingSlot();

type OpenValue = (item: KeyValue, ciphers: CipherList) => Uint8Array;

export class EncryptedStore implements ObjectStore {
  readonly #store: ObjectStore;
  readonly #kinds: EncryptedKinds;
  readonly #transactions: SealedTransactions;
  /**
   * The cache of decrypted values. It is keyed by revision and key, because a reference to the stored item would retain
   * the buffer that contains its value.
   */
  readonly #opened = new GenerationalCache<string, Uint8Array>(openedBudgetBytes);
  readonly #shelf = new BufferArena();

  readonly #learner: KeyLearner;

  constructor(store: ObjectStore, kinds: EncryptedKinds, learner: KeyLearner) {
    this.#store = store;
    this.#kinds = kinds;
    this.#learner = learner;
    this.#transactions = new SealedTransactions(kinds, this.#show);
  }

  get revision(): number {
    return this.#store.revision;
  }

  get compactedRevision(): number {
    return this.#store.compactedRevision;
  }

  get(key: string, revision?: number): KeyValue | undefined {
    const item = this.#store.get(key, revision);
    return item && this.#show(item);
  }

  range(request: RangeRequest): RangeResult {
    const result = this.#store.range(request);
    return request.keysOnly || request.countOnly ? result : this.#transactions.openRange(request, result);
  }

  async linearizable(options?: CallOptions): Promise<number> {
    const revision = await this.#store.linearizable(options);
    const learning = this.#learner.settled();
    if (learning) await learning;
    return revision;
  }

  async waitForRevision(revision: number, options?: CallOptions): Promise<void> {
    await this.#store.waitForRevision(revision, options);
    const learning = this.#learner.settled();
    if (learning) await learning;
  }

  transact(transaction: Transaction, options?: WriteOptions): Promise<TransactionResult> {
    if (!this.#transactions.concerns(transaction)) return this.#store.transact(transaction, options);
    return this.#write(transaction, options);
  }

  submit(transaction: Transaction, done: (error: unknown, result: TransactionResult | undefined) => void): void {
    if (!this.#transactions.concerns(transaction)) {
      this.#store.submit(transaction, done);
      return;
    }
    this.#write(transaction).then(
      (result) => done(undefined, result),
      (error: unknown) => done(error, undefined),
    );
  }

  watch(request: WatchRequest, handlers: WatchHandlers): Watch {
    if (!this.#kinds.mayTouch(request)) return this.#store.watch(request, handlers);
    let held: WatchBatch | undefined;
    let isPaused = false;
    const tell = (batch: WatchBatch): void => {
      let shown: WatchBatch;
      try {
        shown = this.#showBatch(batch);
      } catch (error) {
        // A value cannot be decrypted, so the watch is closed with the error. A client that lists again gets the same
        // error.
        watch.cancel();
        handlers.onClose(new StoreError('unavailable', (error as Error).message, { cause: error }));
        return;
      }
      handlers.onEvents(shown.events, shown.revision, shown);
    };
    const watch = this.#store.watch(request, {
      ...(handlers.onProgress && { onProgress: (revision: number) => handlers.onProgress?.(revision) }),
      onClose: (error) => {
        held = undefined;
        handlers.onClose(error);
      },
      onEvents: (events, _revision, batch) => {
        const learning = this.#learner.learn(events);
        if (!learning) return tell(batch);
        // Pauses the watch until the keys are fetched, so that later events cannot overtake this batch.
        held = batch;
        watch.pause();
        void learning.then(() => {
          if (!held) return;
          held = undefined;
          tell(batch);
          if (!isPaused) watch.resume();
        });
      },
    });
    return {
      cancel() {
        held = undefined;
        watch.cancel();
      },
      pause() {
        isPaused = true;
        watch.pause();
      },
      resume() {
        isPaused = false;
        if (!held) watch.resume();
      },
      requestProgress: () => watch.requestProgress(),
      nextRevision: () => held?.events[0]?.current.modRevision ?? watch.nextRevision(),
    };
  }

  async #write(transaction: Transaction, options?: WriteOptions): Promise<TransactionResult> {
    const transactions = this.#transactions;
    for (let attempt = 1; ; attempt++) {
      const writers = [...transactions.writers(transaction)];
      // Awaits only if necessary, so that the writes of one event loop turn still share a log entry.
      for (const writer of writers) {
        const prepared = writer.prepare?.();
        if (prepared) await prepared;
      }
      const sealed = transactions.seal(transaction);
      const guards = writers.flatMap((writer) => writer.guard?.() ?? []);
      if (guards.length === 0) {
        const result = await this.#store.transact(sealed, options);
        return { ...result, results: transactions.open(transaction, result) };
      }
      const inside = [{ type: 'transaction' as const, transaction: sealed }];
      const { succeeded, revision, results } = await this.#store.transact(
        { compare: guards, success: inside },
        options,
      );
      const [inner] = results;
      if (succeeded && inner?.type === 'transaction')
        return { succeeded: inner.succeeded, revision, results: transactions.open(transaction, inner) };
      if (attempt === maxRaces)
        throw new StoreError('unavailable', 'the encryption keys changed during every attempt of this write');
      await this.#store.linearizable(options);
    }
  }

  /**
   * Decrypts a batch once for all its watchers. It does so eagerly, so that a failure is thrown where it can be
   * reported.
   */
  #showBatch(batch: WatchBatch): WatchBatch {
    const known = batch.encodings[openedSlot] as WatchBatch | undefined;
    if (known) return known;
    const events = batch.events.map(({ type, current, previous }): WatchEvent => {
      const shown = { type, current: this.#show(current), previous: previous && this.#show(previous) };
      void shown.current.value;
      void shown.previous?.value;
      return shown;
    });
    const shown: WatchBatch = { events, revision: batch.revision, encodings: [] };
    batch.encodings[openedSlot] = shown;
    return shown;
  }

  readonly #show = (item: KeyValue): KeyValue => {
    const ciphers = this.#kinds.ciphersFor(item.key);
    return ciphers ? new OpenedItem(item, ciphers, this.#openValue) : item;
  };

  readonly #openValue: OpenValue = (item, ciphers) => {
    const name = `${item.modRevision} ${item.key}`;
    const known = this.#opened.get(name);
    if (known) return known;
    const stored = item.value;
    const value = ciphers.open(stored, item.key);
    if (value === stored) return value;
    const kept = this.#shelf.put(value);
    this.#opened.set(name, kept, kept.length);
    return kept;
  };
}

/**
 * Whether the item belongs to an encrypted kind and is not stored as a write would store it, for example because it is
 * in plaintext or under an old key.
 */
export function isStale(item: KeyValue | undefined): boolean {
  return item instanceof OpenedItem && item.isStale;
}

class OpenedItem implements KeyValue {
  readonly #item: KeyValue;
  readonly #ciphers: CipherList;
  readonly #open: OpenValue;
  #value: Uint8Array | undefined;

  constructor(item: KeyValue, ciphers: CipherList, open: OpenValue) {
    this.#item = item;
    this.#ciphers = ciphers;
    this.#open = open;
  }

  get key(): string {
    return this.#item.key;
  }

  get createRevision(): number {
    return this.#item.createRevision;
  }

  get modRevision(): number {
    return this.#item.modRevision;
  }

  get version(): number {
    return this.#item.version;
  }

  get leaseId(): bigint | undefined {
    return this.#item.leaseId;
  }

  get isStale(): boolean {
    return !this.#ciphers.isCurrent(this.#item.value);
  }

  get value(): Uint8Array {
    this.#value ??= this.#open(this.#item, this.#ciphers);
    return this.#value;
  }
}
