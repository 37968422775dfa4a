/**
 * Encryption at rest: selects the kinds and keys, and runs the leader's re-encryption of stored objects. By default,
 * Secrets are encrypted with the cluster's own data keys (docs/security/encryption.md).
 */
import { unwatchFile, watchFile } from 'node:fs';
import type { LeaderContext } from '../../client/types.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { ObjectStore } from '../../store/types.ts';
import { describeRules, type EncryptionRule } from './configuration.ts';
import { ciphersByRules, followConfiguration, readConfiguration } from './configured.ts';
import { dataKeyCipher } from './data-key-cipher.ts';
import { EncryptedKinds, type StoredKind } from './encrypted-kinds.ts';
import { EncryptedStore } from './encrypted-store.ts';
import {
  decodeExportedKeys,
  encodeExportedKeys,
  exportedKeysKey,
  exportWarning,
  maxExportedKeys,
} from './exported-keys.ts';
import { keepCurrent } from './keep-current.ts';
import { KeyLearner } from './key-learner.ts';
import { KeyRing } from './key-ring.ts';
import { type CompactableStore, followOldForms } from './old-forms.ts';
import { type OtherMaster, olderKeyWarning } from './plan-rotation.ts';
import { countForms, type KindCount } from './rewrite.ts';
import { readWrappingKeys, type WrappingKeyFiles } from './wrapping-keys.ts';

export interface EncryptionOptions {
  /** The underlying replicated store, which holds ciphertext. */
  readonly store: CompactableStore;
  /** Removes entries of the log up to this index from this master's disk. */
  readonly forgetLog?: ((index: number) => Promise<void>) | undefined;
  readonly keyFiles: WrappingKeyFiles;
  /**
   * Queries the other masters for the IDs of their wrapping keys. If absent, a rotation assumes that there are no other
   * masters.
   */
  readonly askOthers?: (() => Promise<readonly OtherMaster[]>) | undefined;
  /**
   * The path of a Kubernetes `EncryptionConfiguration`. If absent, only Secrets are encrypted, with the cluster's own
   * keys.
   */
  readonly configurationFile?: string | undefined;
  /** Returns false while any master cannot read encrypted values. */
  readonly mayWrite: () => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface EncryptionStatus {
  /** False while values are stored in plaintext because a master runs an earlier version. */
  readonly enabled: boolean;
  readonly kinds: readonly KindCount[];
  /**
   * The ID of the active data key, or undefined if none has been created. `keys` lists all data keys that have not been
   * dropped.
   */
  readonly activeKey: string | undefined;
  readonly keys: readonly { readonly id: string; readonly madeAt: string }[];
  readonly warnings?: readonly string[];
}

const lookEveryMs = 1_000;
/** How long the KMS plugins of a replaced configuration stay open. */
const drainMs = 10_000;

export class Encryption {
  /** The decrypting view of the store, for the API server and other readers of objects. */
  readonly store: ObjectStore;
  readonly #options: EncryptionOptions;
  readonly #ring: KeyRing;
  readonly #kinds = new EncryptedKinds();
  readonly #learner: KeyLearner;
  #rules = '';
  #onChange = () => {};
  #unfollowNote: (() => void) | undefined;
  #unfollow = () => {};
  #unwatch = () => {};
  #closePlugins = () => {};

  /** @throws Error if a key file or the configuration file is unusable */
  constructor(options: EncryptionOptions) {
    const { store, keyFiles, configurationFile: file, clock, mayWrite, logger } = options;
    this.#options = options;
    this.#ring = new KeyRing({ store, clock, readWrappingKeys: () => readWrappingKeys(keyFiles) });
    // When a key file changes, the leader wraps the data keys with the new key, before a restarted master needs it.
    const changed = () => this.#onChange();
    const watched = [keyFiles.serviceAccountKeyFile, ...(keyFiles.keyFile === undefined ? [] : [keyFiles.keyFile])];
    for (const one of watched) watchFile(one, { interval: lookEveryMs, persistent: false }, changed);
    this.#unwatch = () => {
      for (const one of watched) unwatchFile(one, changed);
    };
    const own = [dataKeyCipher(this.#ring)];
    const always = ({ group, resource }: StoredKind) => (group === '' && resource === 'secrets' ? own : []);
    const use = (rules: readonly EncryptionRule[]) => {
      const { choose, asksOthers, close } = ciphersByRules(rules, { always, mayWrite, clock });
      // Requests in flight may still need the old plugins.
      clock.setTimer(drainMs, this.#closePlugins);
      this.#closePlugins = close;
      this.#kinds.use(choose, asksOthers);
      this.#rules = describeRules(rules);
    };
    use(file === undefined ? [] : readConfiguration(file));
    if (file !== undefined)
      this.#unfollow = followConfiguration(
        file,
        (rules) => {
          use(rules);
          void this.ready();
          this.#onChange();
          logger.info({ file }, 'reloaded the encryption configuration');
        },
        (problem) =>
          logger.error({ problem }, 'could not reload the encryption configuration; the last valid one stays in use'),
      );
    this.#learner = new KeyLearner(store, this.#kinds, logger);
    this.store = new EncryptedStore(store, this.#kinds, this.#learner);
  }

  async status(): Promise<EncryptionStatus> {
    const { record } = this.#ring;
    const firstId = this.wrappingKeyIds()?.[0];
    const warnings = [record && firstId && olderKeyWarning(record, firstId), this.exportWarning()];
    return {
      warnings: warnings.filter((warning) => warning !== undefined),
      enabled: this.#options.mayWrite(),
      kinds: await countForms(this.#options.store, this.#kinds),
      activeKey: record?.active,
      keys: (record?.keys ?? []).map(({ id, madeAt }) => ({ id, madeAt })),
    };
  }

  /**
   * Creates a new data key and returns its id. The leader then re-encrypts the values that use older data keys, and
   * drops those keys.
   *
   * @throws Error
   */
  async rotate(warn?: (warning: string) => void): Promise<string> {
    if (!this.#options.mayWrite())
      throw new Error(
        'the data key cannot be rotated until every master runs a version that can read encrypted values',
      );
    const id = await this.#ring.rotate(await this.#options.askOthers?.(), warn);
    const warning = this.exportWarning();
    if (warning !== undefined) warn?.(warning);
    return id;
  }

  /**
   * Returns the IDs of the keys that this master would start with, the current one first, or undefined if its key files
   * are unreadable.
   */
  wrappingKeyIds(): string[] | undefined {
    try {
      return readWrappingKeys(this.#options.keyFiles).opening.map(({ id }) => id);
    } catch {
      // The error is ignored here, because the leader's re-encryption loop and `rotate` report it.
      return undefined;
    }
  }

  /**
   * Records which wrapping keys the user has just exported.
   *
   * @throws Error
   */
  async recordExport(keyIds: readonly string[]): Promise<void> {
    if (keyIds.length === 0 || keyIds.length > maxExportedKeys || !keyIds.every((id) => /^[0-9a-f]{16}$/.test(id)))
      throw new Error(
        `the request must list 1 to ${maxExportedKeys} wrapping key IDs, each of 16 lowercase hexadecimal digits`,
      );
    const { store, clock } = this.#options;
    const value = encodeExportedKeys(keyIds, clock.nowMs());
    await store.transact({ compare: [], success: [{ type: 'put', key: exportedKeysKey, value }] });
  }

  /**
   * Returns a warning if the exported keys could not decrypt a backup in a restore, or if a needed export is not
   * recorded. `lastBackupAt` is the time of the newest scheduled backup.
   */
  exportWarning(lastBackupAt?: string): string | undefined {
    const { record } = this.#ring;
    const item = this.#options.store.get(exportedKeysKey);
    return record && exportWarning(record, item && decodeExportedKeys(item.value), lastBackupAt);
  }

  /**
   * Starts following the purge marker (old-forms.ts) and fetching the keys of stored values from the KMS plugins.
   * Resolves once each of those fetches has succeeded or failed.
   */
  ready(): Promise<void> {
    const { store, forgetLog, logger } = this.#options;
    if (forgetLog) this.#unfollowNote ??= followOldForms(store, forgetLog, logger);
    return this.#learner.start();
  }

  close(): void {
    this.#unfollowNote?.();
    this.#learner.stop();
    this.#closePlugins();
    this.#unfollow();
    this.#unwatch();
  }

  /** Why this master cannot unwrap the active data key. Undefined if it can, or if there is no data key. */
  get problem(): string | undefined {
    try {
      if (this.#ring.record) this.#ring.active();
      return undefined;
    } catch (error) {
      return (error as Error).message;
    }
  }

  /** Re-encrypts stale values for as long as this replica is the leader. */
  keepCurrent(context: LeaderContext): Promise<void> {
    const { store: raw, clock, logger, mayWrite } = this.#options;
    return keepCurrent(context, {
      raw,
      store: this.store,
      kinds: this.#kinds,
      ring: this.#ring,
      clock,
      logger,
      mayWrite,
      rules: () => this.#rules,
      onChange: (listener) => {
        this.#onChange = listener;
      },
    });
  }
}
