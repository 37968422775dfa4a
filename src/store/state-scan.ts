/**
 * Reads the versions that the state had at one moment, in slices and in key order, while writes continue. Later writes
 * are excluded by their revision. Unless the scan is rehashing, versions that compaction removes ahead of the cursor
 * are retained here until they are read.
 */
import type { KeyHistory } from './key-history.ts';
import { KeyIndex } from './key-index.ts';
import type { State } from './state.ts';
import { StateHash } from './state-hash.ts';
import type { Version } from './version.ts';

export class StateScan {
  readonly #state: State;
  readonly #revision: number;
  /** The versions of unread keys, saved before compaction changed them. */
  readonly #kept = new KeyIndex<readonly Version[]>();
  /** All keys before the cursor have been read. Undefined when the scan is complete. */
  #cursor: string | undefined = '';
  /**
   * The hash of the versions read so far, updated for changes behind the cursor. At the end it must equal the state's
   * hash.
   */
  readonly #hash: StateHash | undefined;

  constructor(state: State, revision: number, rehash: boolean) {
    this.#state = state;
    this.#revision = revision;
    this.#hash = rehash ? new StateHash() : undefined;
  }

  get done(): boolean {
    return this.#cursor === undefined;
  }

  /**
   * For a rehashing scan, returns the hash recomputed from the stored bytes. Valid only in the event loop turn in which
   * the scan completes.
   */
  recomputedHash(): string | undefined {
    return this.#hash?.digest();
  }

  /** Returns the next versions, up to about `maxVersions` or `maxBytes`, without splitting a key. Empty at the end. */
  read(maxVersions: number, maxBytes: number): readonly Version[] {
    const from = this.#cursor;
    if (from === undefined) return [];
    let versions: Version[] = [];
    let bytes = 0;
    let next: string | undefined;
    this.#state.scanHistories(from, (history) => {
      if (versions.length >= maxVersions || bytes >= maxBytes) {
        next = history.key;
        return false;
      }
      const kept = this.#kept.size > 0 ? this.#kept.get(history.key) : undefined;
      const before = versions.length;
      for (const version of kept ?? this.#seen(history)) versions.push(version);
      for (let i = before; i < versions.length; i++) bytes += versions[i]!.length;
      if (this.#hash) this.#rehash(this.#hash, history);
      return true;
    });
    if (this.#kept.size > 0) versions = this.#withRemovedKeys(versions, from, next);
    this.#cursor = next;
    return versions;
  }

  /** Called before compaction removes versions from `history`. */
  keep(history: KeyHistory): void {
    if (this.#hash || this.#cursor === undefined || history.key < this.#cursor || this.#kept.get(history.key)) return;
    this.#kept.set(history.key, this.#seen(history));
  }

  added(version: Version): void {
    if (this.#isBehind(version)) this.#hash?.add(version);
  }

  removed(version: Version): void {
    if (this.#isBehind(version)) this.#hash?.remove(version);
  }

  /** Returns the key's remaining versions that were written before this scan started. */
  #seen(history: KeyHistory): Version[] {
    const versions: Version[] = [];
    history.forEach((version) => {
      if (version.modRevision <= this.#revision) versions.push(version);
    });
    return versions;
  }

  #rehash(hash: StateHash, history: KeyHistory): void {
    history.forEach((version) => {
      hash.add(version);
    });
  }

  #isBehind(version: Version): boolean {
    return this.#cursor !== undefined && version.key < this.#cursor;
  }

  /** Adds the retained versions of keys that are no longer in the index. */
  #withRemovedKeys(versions: readonly Version[], from: string, next: string | undefined): Version[] {
    const keys = new Set(versions.map((version) => version.key));
    const all = [...versions];
    const past: string[] = [];
    this.#kept.scan(from, next ?? '', (kept) => {
      const key = kept[0]?.key;
      if (key === undefined) return true;
      past.push(key);
      if (!keys.has(key)) all.push(...kept);
      return true;
    });
    for (const key of past) this.#kept.delete(key);
    // The sort is stable, so each key's versions stay in order.
    return all.length === versions.length ? all : all.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  }
}
