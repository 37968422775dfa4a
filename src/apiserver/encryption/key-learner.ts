/**
 * Requests keys from KMS plugins as soon as a value that needs them is applied, because reads are synchronous and
 * cannot wait for a plugin. Does nothing if no plugin is configured.
 */
import type { Logger } from '../../lib/logger.ts';
import { type KeyValue, type ObjectStore, prefixEnd, type WatchEvent } from '../../store/types.ts';
import type { EncryptedKinds } from './encrypted-kinds.ts';
import { pages, storedKinds } from './rewrite.ts';

const everything = { key: '/registry/', end: prefixEnd('/registry/') };

export class KeyLearner {
  readonly #store: Pick<ObjectStore, 'range' | 'watch' | 'revision'>;
  readonly #kinds: EncryptedKinds;
  readonly #logger: Logger;
  readonly #pending = new Set<Promise<void>>();
  #cancel: (() => void) | undefined;

  constructor(store: Pick<ObjectStore, 'range' | 'watch' | 'revision'>, kinds: EncryptedKinds, logger: Logger) {
    this.#store = store;
    this.#kinds = kinds;
    this.#logger = logger;
  }

  /**
   * Resolves when every key for the stored values has been fetched or has failed. Call it again after the configuration
   * changes.
   */
  async start(): Promise<void> {
    this.stop();
    if (!this.#kinds.asksOthers) return;
    const prefixes = [...storedKinds(this.#store)].filter((prefix) => this.#kinds.ciphersFor(prefix)?.asksOthers);
    const watch = this.#store.watch(everything, {
      onEvents: (events) => void this.learn(events),
      onClose: () => setImmediate(() => void this.start()),
    });
    this.#cancel = () => watch.cancel();
    for (const prefix of prefixes)
      for await (const items of pages(this.#store, prefix)) for (const item of items) this.#learnOne(item);
    await this.settled();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  /** Returns undefined if no key is pending. The promise never rejects: a later read reports the failure. */
  learn(events: readonly WatchEvent[]): Promise<void> | undefined {
    if (!this.#kinds.asksOthers) return undefined;
    for (const { current, previous } of events) {
      this.#learnOne(current);
      if (previous) this.#learnOne(previous);
    }
    return this.settled();
  }

  /** Returns undefined if no key request is pending. */
  settled(): Promise<void> | undefined {
    return this.#pending.size === 0 ? undefined : Promise.all(this.#pending).then(() => undefined);
  }

  #learnOne(item: KeyValue): void {
    const ciphers = this.#kinds.ciphersFor(item.key);
    const learning = ciphers?.asksOthers ? ciphers.learn(item.value) : undefined;
    if (!learning) return;
    const asked: Promise<void> = learning
      .catch((error: Error) =>
        this.#logger.error(
          { reason: error.message },
          'could not get a key from a KMS plugin, so objects encrypted with that key cannot be read',
        ),
      )
      .finally(() => this.#pending.delete(asked));
    this.#pending.add(asked);
  }
}
