/**
 * The configurations in the log. A configuration takes effect when its entry is appended, committed or not (Raft
 * dissertation, section 4.1). If the entry is truncated, the previous configuration applies again.
 *
 * Invariant: indexes ascend. The first configuration is never truncated, because it came from a snapshot or from
 * bootstrap, or is committed.
 */
import { decodeConfiguration } from './configuration.ts';
import type { Configuration, Entry } from './types.ts';

export interface PlacedConfiguration {
  /** The index of the configuration's entry, or of the snapshot that contained it. */
  readonly index: number;
  readonly configuration: Configuration;
}

export class ConfigurationHistory {
  #placed: PlacedConfiguration[];

  constructor(base: PlacedConfiguration) {
    this.#placed = [base];
  }

  get current(): PlacedConfiguration {
    return this.#placed.at(-1)!;
  }

  /** Returns the configuration that was in effect at `index`, or the oldest one kept if `index` precedes them all. */
  at(index: number): PlacedConfiguration {
    const { current } = this;
    if (current.index <= index) return current;
    return this.#placed.findLast((placed) => placed.index <= index) ?? this.#placed[0]!;
  }

  /** Records `entries` as the new tail of the log, replacing any configurations at or after their first index. */
  append(entries: readonly Entry[]): void {
    const first = entries[0]!.index;
    if (this.current.index >= first) this.#placed = this.#placed.filter(({ index }, at) => at === 0 || index < first);
    for (const { kind, index, command } of entries)
      if (kind === 'configuration') this.#placed.push({ index, configuration: decodeConfiguration(command) });
  }

  restore(base: PlacedConfiguration): void {
    this.#placed = [base];
  }

  /** Discards the configurations that were superseded at or before `index`. */
  forgetBefore(index: number): void {
    const base = this.at(index);
    this.#placed = this.#placed.filter((placed) => placed.index >= base.index);
  }
}
