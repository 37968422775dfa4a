/**
 * This replica's data keys. They are reloaded from the replicated state whenever their record changes, so a key that
 * another master created is available as soon as it is applied. The first encrypted write creates the first key.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Compare, Store } from '../../store/types.ts';
import {
  type DataKeysRecord,
  dataKeysKey,
  decodeDataKeys,
  encodeDataKeys,
  openDataKey,
  withFirstUse,
  withNewKey,
  withWrappings,
} from './data-keys.ts';
import { type OtherMaster, planRotation } from './plan-rotation.ts';
import type { WrappingKeys } from './wrapping-keys.ts';

export interface KeyRingOptions {
  readonly store: Pick<Store, 'get' | 'transact' | 'linearizable'>;
  /**
   * Rereads the key files.
   *
   * @throws Error
   */
  readonly readWrappingKeys: () => WrappingKeys;
  readonly clock: Clock;
}

export interface DataKey {
  readonly id: string;
  readonly key: Buffer;
}

const timeoutMs = 10_000;

export class KeyRing {
  readonly #options: KeyRingOptions;
  #wrapping: WrappingKeys;
  #revision = 0;
  #record: DataKeysRecord | undefined;
  #opened = new Map<string, DataKey>();

  /** @throws Error if the wrapping key files are unusable */
  constructor(options: KeyRingOptions) {
    this.#options = options;
    this.#wrapping = options.readWrappingKeys();
  }

  /** Undefined until the first data key has been created. */
  get record(): DataKeysRecord | undefined {
    this.#follow();
    return this.#record;
  }

  /**
   * Returns the key that encrypts new values.
   *
   * @throws Error if there is none, or this master cannot unwrap it
   */
  active(): DataKey {
    const { record } = this;
    if (!record) throw new Error('there is no data key yet');
    return this.find(record.active);
  }

  /** @throws Error if the key was dropped, or this master cannot unwrap it */
  find(id: string): DataKey {
    this.#follow();
    const known = this.#opened.get(id);
    if (known) return known;
    const entry = this.#record?.keys.find((one) => one.id === id);
    if (!entry) throw new Error(`there is no data key ${id}`);
    const opened = { id, key: this.#open(entry) };
    this.#opened.set(id, opened);
    return opened;
  }

  /** Returns a comparison that holds while the record is unchanged. */
  guard(): Compare {
    this.#follow();
    return { key: dataKeysKey, target: 'modRevision', operator: '=', operand: this.#revision };
  }

  /** Creates the first data key. Returns undefined if a key already exists. */
  prepare(): Promise<void> | undefined {
    return this.record ? undefined : this.#makeFirst();
  }

  async #makeFirst(): Promise<void> {
    await this.#options.store.linearizable({ timeoutMs });
    await this.change((record) => (record ? undefined : withNewKey(undefined, this.#wrapping.sealing, this.#now())));
  }

  /**
   * Creates a new active key and returns its id. The older keys can still decrypt.
   *
   * @throws Error
   */
  async rotate(others: readonly OtherMaster[] = [], warn?: (warning: string) => void): Promise<string> {
    this.#readFiles();
    let warning: string | undefined;
    const changed = await this.change((record) => {
      const rotation = planRotation(record, this.#wrapping.sealing, others);
      warning = rotation.warning;
      const next = withNewKey(record, rotation.wrapping, this.#now());
      // Also retires the keys in the file that the new data key does not use, including keys that have never wrapped
      // anything, so that they are not added to it later.
      const unused = this.#wrapping.sealing.filter((key) => !rotation.wrapping.includes(key)).map(({ id }) => id);
      return { ...next, retired: [...new Set([...(next.retired ?? []), ...unused])] };
    });
    if (warning !== undefined) warn?.(warning);
    return changed!.active;
  }

  /**
   * Wraps the data keys with the non-retired keys in this master's files that do not wrap them yet. Existing wrappings
   * are kept.
   */
  async keepWrapped(fenceTerm: number): Promise<void> {
    this.#readFiles();
    const { sealing, opening } = this.#wrapping;
    await this.change((record) => record && withWrappings(record, sealing, opening), fenceTerm);
  }

  /** Drops every data key except `active`. Does nothing if another key has become the active one. */
  async dropOthers(active: string, fenceTerm: number): Promise<void> {
    await this.change(
      (record) =>
        record?.active === active ? { ...record, keys: record.keys.filter(({ id }) => id === active) } : undefined,
      fenceTerm,
    );
  }

  /**
   * Updates the record with a compare-and-swap, and retries on conflict. If `plan` returns undefined, the record stays
   * unchanged.
   */
  async change(
    plan: (record: DataKeysRecord | undefined) => DataKeysRecord | undefined,
    fenceTerm?: number,
  ): Promise<DataKeysRecord | undefined> {
    for (;;) {
      const guard = this.guard();
      const next = plan(this.#record);
      if (!next) return this.#record;
      const planned = withFirstUse(this.#record, next, this.#now());
      const put = { type: 'put' as const, key: dataKeysKey, value: encodeDataKeys(planned) };
      const { succeeded } = await this.#options.store.transact({ compare: [guard], success: [put] }, { fenceTerm });
      if (succeeded) return planned;
      await this.#options.store.linearizable({ timeoutMs });
    }
  }

  #now(): number {
    return this.#options.clock.nowMs();
  }

  #open(entry: DataKeysRecord['keys'][number]): Buffer {
    try {
      return openDataKey(entry, this.#wrapping.opening);
    } catch {
      // The files may have gained a key since they were read.
      this.#readFiles();
      return openDataKey(entry, this.#wrapping.opening);
    }
  }

  /**
   * Keys that were removed from the files stay usable for unwrapping, so that the data keys can be rewrapped with their
   * replacements.
   */
  #readFiles(): void {
    const { sealing, opening } = this.#options.readWrappingKeys();
    const former = this.#wrapping.opening.filter((known) => opening.every(({ id }) => id !== known.id));
    this.#wrapping = { sealing, opening: [...opening, ...former] };
  }

  #follow(): void {
    const item = this.#options.store.get(dataKeysKey);
    const revision = item?.modRevision ?? 0;
    if (revision === this.#revision) return;
    this.#record = item && decodeDataKeys(item.value);
    this.#revision = revision;
    this.#opened = new Map();
  }
}
