/**
 * The data keys as this replica knows them: read from the replicated state whenever their record has changed, so a key that another master made is
 * known here in the turn that applies it. The first write that needs one makes the first.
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
  /** Reads the files anew. @throws Error */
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

  /** @throws Error when the files of the wrapping keys cannot be used */
  constructor(options: KeyRingOptions) {
    this.#options = options;
    this.#wrapping = options.readWrappingKeys();
  }

  /** Undefined: nothing was encrypted yet. */
  get record(): DataKeysRecord | undefined {
    this.#follow();
    return this.#record;
  }

  /** The key that writes. @throws Error when there is none or this master cannot open it */
  active(): DataKey {
    const { record } = this;
    if (!record) throw new Error('there is no data key yet');
    return this.find(record.active);
  }

  /** @throws Error when it was dropped, or cannot be opened here */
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

  /** True as long as the record is what it is now. */
  guard(): Compare {
    this.#follow();
    return { key: dataKeysKey, target: 'modRevision', operator: '=', operand: this.#revision };
  }

  /** Makes the first key where there is none. Undefined: there is one. */
  prepare(): Promise<void> | undefined {
    return this.record ? undefined : this.#makeFirst();
  }

  async #makeFirst(): Promise<void> {
    await this.#options.store.linearizable({ timeoutMs });
    await this.change((record) => (record ? undefined : withNewKey(undefined, this.#wrapping.sealing, this.#now())));
  }

  /** A new key writes from now on; the others can still be read. Returns its id. @throws Error */
  async rotate(others: readonly OtherMaster[] = [], warn?: (warning: string) => void): Promise<string> {
    this.#readFiles();
    let warning: string | undefined;
    const changed = await this.change((record) => {
      const rotation = planRotation(record, this.#wrapping.sealing, others);
      warning = rotation.warning;
      const next = withNewKey(record, rotation.wrapping, this.#now());
      // A key of the file that has not wrapped anything yet must not be added to the new data key later.
      const unused = this.#wrapping.sealing.filter((key) => !rotation.wrapping.includes(key)).map(({ id }) => id);
      return { ...next, retired: [...new Set([...(next.retired ?? []), ...unused])] };
    });
    if (warning !== undefined) warn?.(warning);
    return changed!.active;
  }

  /** Closes the data keys also with what this master's files have now. */
  async keepWrapped(fenceTerm: number): Promise<void> {
    this.#readFiles();
    const { sealing, opening } = this.#wrapping;
    await this.change((record) => record && withWrappings(record, sealing, opening), fenceTerm);
  }

  /** Keeps only the key that writes. */
  async dropOthers(active: string, fenceTerm: number): Promise<void> {
    await this.change(
      (record) =>
        record?.active === active ? { ...record, keys: record.keys.filter(({ id }) => id === active) } : undefined,
      fenceTerm,
    );
  }

  /** Decided where it stands in the log; tried again when somebody else was quicker. `undefined` leaves the record as it is. */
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
      // The files may have another key since.
      this.#readFiles();
      return openDataKey(entry, this.#wrapping.opening);
    }
  }

  /** Keys that a file had when this master began still open: so the data keys can be closed with whatever replaced them. */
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
