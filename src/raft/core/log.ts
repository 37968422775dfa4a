/**
 * The core's view of the log: the entries on disk (through {@link LogReader}), followed by the unstable tail.
 *
 * Invariant: applied <= handedOut <= committed <= lastIndex, and only entries on this member's disk are handed out.
 */
import { assert } from '../../lib/assert.ts';
import { ConfigurationHistory } from './configuration-history.ts';
import type { Configuration, Entry, SnapshotMeta } from './types.ts';
import { UnstableLog } from './unstable-log.ts';

const scanBytes = 1 << 20;

/** Reads the log on disk. It is synchronous: implementations keep recent entries and all terms in memory. */
export interface LogReader {
  /** Returns the first readable index, which follows the last compacted one. */
  firstIndex(): number;
  lastIndex(): number;
  /** Returns the term of an index from firstIndex - 1 to lastIndex, and undefined outside that range. */
  term(index: number): number | undefined;
  /** Returns the entries in [low, high), limited to `maxBytes` of commands but at least one. */
  entries(low: number, high: number, maxBytes: number): readonly Entry[];
  /** Returns the snapshot to send to a follower that needs entries before firstIndex. */
  snapshot(): SnapshotMeta;
}

/** The approximate size of an entry's header. Limits count it in addition to the command. */
export const entryOverheadBytes = 48;

export function entryBytes(entry: Pick<Entry, 'command'>): number {
  return entry.command.length + entryOverheadBytes;
}

export function limitBytes(entries: readonly Entry[], maxBytes: number): readonly Entry[] {
  let bytes = 0;
  for (let position = 0; position < entries.length; position++) {
    bytes += entryBytes(entries[position]!);
    if (bytes > maxBytes && position > 0) return entries.slice(0, position);
  }
  return entries;
}

export class RaftLog {
  readonly #stable: LogReader;
  readonly unstable: UnstableLog;
  readonly configurations: ConfigurationHistory;
  committed: number;
  /** The last index handed to the application. */
  handedOut: number;

  /** `initial` applies unless the snapshot or an entry contains a configuration. */
  constructor(stable: LogReader, committed: number, applied: number, initial: Configuration) {
    this.#stable = stable;
    const { index, configuration } = stable.snapshot();
    this.configurations = new ConfigurationHistory(
      configuration ? { index, configuration } : { index: 0, configuration: initial },
    );
    this.#scanConfigurations(configuration ? index + 1 : 0);
    this.unstable = new UnstableLog(stable.lastIndex() + 1);
    this.committed = Math.max(committed, applied);
    this.handedOut = applied;
    assert(this.committed <= stable.lastIndex(), 'the log ends before the commit index', {
      committed: this.committed,
      lastIndex: stable.lastIndex(),
    });
  }

  #scanConfigurations(from: number): void {
    const end = this.#stable.lastIndex() + 1;
    let low = Math.max(from, this.#stable.firstIndex());
    while (low < end) {
      const entries = this.#stable.entries(low, end, scanBytes);
      this.configurations.append(entries);
      low = entries.at(-1)!.index + 1;
    }
  }

  firstIndex(): number {
    return this.unstable.snapshot ? this.unstable.snapshot.index + 1 : this.#stable.firstIndex();
  }

  lastIndex(): number {
    return this.unstable.lastIndex() ?? this.#stable.lastIndex();
  }

  lastTerm(): number {
    const term = this.term(this.lastIndex());
    assert(term !== undefined, 'the last entry has no term', { lastIndex: this.lastIndex() });
    return term;
  }

  /** Returns undefined if the index is beyond the end of the log or before the last compacted entry. */
  term(index: number): number | undefined {
    if (index < this.firstIndex() - 1 || index > this.lastIndex()) return undefined;
    const term = this.unstable.term(index);
    if (term !== undefined) return term;
    return index < this.unstable.offset ? this.#stable.term(index) : undefined;
  }

  matches(index: number, term: number): boolean {
    return this.term(index) === term;
  }

  snapshot(): SnapshotMeta {
    return this.unstable.snapshot ?? this.#stable.snapshot();
  }

  /** Returns the entries from `low` on, or undefined if `low` is compacted. */
  entries(low: number, maxBytes: number, high = this.lastIndex() + 1): readonly Entry[] | undefined {
    if (low < this.firstIndex()) return undefined;
    if (low >= high) return [];
    const offset = this.unstable.offset;
    if (low >= offset) return limitBytes(this.unstable.entries.slice(low - offset, high - offset), maxBytes);
    const stableHigh = Math.min(high, offset);
    const stable = this.#stable.entries(low, stableHigh, maxBytes);
    if (stable.length < stableHigh - low || high <= offset) return stable;
    return limitBytes([...stable, ...this.unstable.entries.slice(0, high - offset)], maxBytes);
  }

  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (!first) return;
    assert(first.index > this.committed, 'a committed entry would be replaced', {
      first: first.index,
      committed: this.committed,
    });
    this.unstable.truncateAndAppend(entries);
    this.configurations.append(entries);
  }

  /**
   * Section 5.3: appends if the preceding entry matches. Returns the index of the last new entry, or undefined on a
   * mismatch.
   */
  maybeAppend(index: number, logTerm: number, commit: number, entries: readonly Entry[]): number | undefined {
    if (!this.matches(index, logTerm)) return undefined;
    const lastNew = index + entries.length;
    const conflict = entries.findIndex((entry) => !this.matches(entry.index, entry.term));
    if (conflict >= 0) this.append(entries.slice(conflict));
    this.commitTo(Math.min(commit, lastNew));
    return lastNew;
  }

  commitTo(index: number): void {
    if (index <= this.committed) return;
    assert(index <= this.lastIndex(), 'the commit index is beyond the end of the log', {
      index,
      lastIndex: this.lastIndex(),
    });
    this.committed = index;
  }

  /**
   * Returns the highest index <= `index` whose term is <= `term`: the last position at which the two logs may agree. If
   * the search reaches an entry whose term was compacted away, it returns that index with term 0.
   */
  conflictIndex(index: number, term: number): { index: number; term: number } {
    let position = Math.min(index, this.lastIndex());
    for (;;) {
      const own = this.term(position);
      if (own === undefined || own <= term) return { index: position, term: own ?? 0 };
      position--;
    }
  }

  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    const ownTerm = this.lastTerm();
    return lastTerm > ownTerm || (lastTerm === ownTerm && lastIndex >= this.lastIndex());
  }

  restore(snapshot: SnapshotMeta): void {
    this.committed = snapshot.index;
    this.handedOut = snapshot.index;
    this.unstable.restore(snapshot);
    const { index, configuration = this.configurations.current.configuration } = snapshot;
    this.configurations.restore({ index, configuration });
  }

  hasCommittedToHandOut(): boolean {
    if (this.unstable.snapshot) return false;
    return this.handedOut < Math.min(this.committed, this.unstable.offset - 1);
  }

  /** Returns the committed entries that are on this member's disk and have not been handed out yet. */
  takeCommitted(maxBytes: number): readonly Entry[] {
    if (!this.hasCommittedToHandOut()) return [];
    const high = Math.min(this.committed, this.unstable.offset - 1) + 1;
    const entries = this.entries(this.handedOut + 1, maxBytes, high);
    assert(entries !== undefined && entries.length > 0, 'a committed entry was compacted before it was applied', {
      handedOut: this.handedOut,
      firstIndex: this.firstIndex(),
    });
    this.handedOut = entries.at(-1)!.index;
    return entries;
  }
}
