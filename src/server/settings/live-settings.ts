/** A master's current configuration: its file, overridden by the cluster's stored settings. */
import { isDeepStrictEqual } from 'node:util';
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { objectKey } from '../../apiserver/keys.ts';
import type { Logger } from '../../lib/logger.ts';
import type { ObjectStore } from '../../store/types.ts';
import type { MasterConfig } from '../config.ts';
import { credentialsKey, secretNamespace } from './keys.ts';
import { writeLocalCopy } from './local-copy.ts';
import { overlay } from './overlay.ts';
import { credentialsField, decodeRecord, settingsKey } from './record.ts';
import type { SettingsRecord } from './types.ts';

const rewatchMs = 500;
/**
 * While there are problems, the settings are loaded again at this interval, because a full disk or a missing key may
 * get fixed.
 */
const retryMs = 10_000;

export class LiveSettings {
  /** The configuration from the file only. */
  readonly base: MasterConfig;
  readonly #logger: Logger;
  readonly #listeners = new Set<() => void>();
  #store: ObjectStore | undefined;
  #current: MasterConfig;
  #record: SettingsRecord = decodeRecord(undefined);
  #revision: number | undefined;
  #problems: readonly string[] = [];

  constructor(base: MasterConfig, logger: Logger) {
    this.base = base;
    this.#current = base;
    this.#logger = logger;
  }

  get current(): MasterConfig {
    return this.#current;
  }

  get record(): SettingsRecord {
    return this.#record;
  }

  get revision(): number {
    return this.#revision ?? 0;
  }

  /** The problems with applying the stored settings on this master, or with writing its local copy of them. */
  get problems(): readonly string[] {
    return this.#problems;
  }

  /**
   * Loads the settings from this replica, and follows changes until the signal aborts. `store` must decrypt Secrets.
   */
  follow(store: ObjectStore, signal: AbortSignal): void {
    this.#store = store;
    let cancel = () => {};
    const again = () => void setTimeout(watch, rewatchMs).unref();
    const watch = () => {
      if (signal.aborted) return;
      try {
        // Deferred, because events arrive while the store applies a command, which must not wait for file I/O.
        const onEvents = () => void setImmediate(() => signal.aborted || this.#load());
        const watching = store.watch({ key: settingsKey }, { onEvents, onClose: again });
        cancel = () => watching.cancel();
      } catch (error) {
        this.#logger.debug({ err: error }, 'could not watch the settings; retrying');
        again();
      }
      this.#load();
    };
    watch();
    const retry = setInterval(() => this.#problems.length > 0 && this.#load(true), retryMs).unref();
    const stop = () => {
      clearInterval(retry);
      cancel();
    };
    signal.addEventListener('abort', stop, { once: true });
  }

  /**
   * Resolves once `current` includes every acknowledged change.
   * @throws StoreError without a quorum
   */
  async sync(): Promise<void> {
    await this.#store?.linearizable();
    this.#load();
  }

  /** Calls back whenever what `select` returns has changed, until the signal aborts. */
  onChange(select: (settings: LiveSettings) => unknown, signal: AbortSignal, callback: () => void): void {
    if (signal.aborted) return;
    let last = select(this);
    const listener = () => {
      const now = select(this);
      if (isDeepStrictEqual(now, last)) return;
      last = now;
      callback();
    };
    this.#listeners.add(listener);
    signal.addEventListener('abort', () => this.#listeners.delete(listener), { once: true });
  }

  #load(isRetry = false): void {
    const item = this.#store?.get(settingsKey);
    const revision = item?.modRevision ?? 0;
    if (revision === this.#revision && !isRetry) return;
    const record = decodeRecord(item);
    const { config, problems } = overlay(this.base, record.values);
    const all = [...problems, ...this.#writeFiles(record)];
    if (revision > 0 && revision !== this.#revision)
      this.#logger.info(
        { revision, keys: Object.keys(record.values) },
        "applying the cluster's stored settings, which override master.json",
      );
    if (all.length > 0 && !isDeepStrictEqual(all, this.#problems))
      this.#logger.warn({ problems: all }, "some of the cluster's stored settings cannot be applied");
    [this.#current, this.#record, this.#revision, this.#problems] = [config, record, revision, all];
    for (const listener of this.#listeners) listener();
  }

  /** Writes the local copies of the settings, and returns any problems. */
  #writeFiles({ values }: SettingsRecord): string[] {
    const problems: string[] = [];
    const name = values[credentialsKey] as string | undefined;
    let credentials: string | undefined;
    try {
      credentials = name === undefined ? undefined : this.#readSecret(name);
    } catch (error) {
      problems.push(
        `cannot read the Secret ${secretNamespace}/${name} (${(error as Error).message}): set ${credentialsKey} again`,
      );
    }
    try {
      writeLocalCopy(this.base, values, credentials);
    } catch (error) {
      problems.push(`cannot write its copy of the settings: ${(error as Error).message}`);
    }
    return problems;
  }

  #readSecret(name: string): string {
    const item = this.#store!.get(objectKey(resources.secrets, secretNamespace, name));
    const data = item && (JSON.parse(Buffer.from(item.value).toString('utf8')) as Secret).data?.[credentialsField];
    if (data === undefined) throw new Error('it was deleted');
    return Buffer.from(data, 'base64').toString('utf8');
  }
}
