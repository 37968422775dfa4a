/** Keeps the list of files that the patterns in `nodeFiles` match. */
import { type FSWatcher, readdirSync, watch } from 'node:fs';
import { dirname } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { expandPattern } from './file-patterns.ts';

const maxFilesPerPattern = 1_000;
/** Changes within this time are handled together. */
const settleMs = 200;
/** The retry interval for a directory that cannot be watched, usually because it does not exist yet. */
const retryMs = 1_000;

export class PatternWatcher {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #onChange: () => void;
  #matches = new Map<string, readonly string[]>();
  #watchers: FSWatcher[] = [];
  #cancelTimer: (() => void) | undefined;

  constructor(clock: Clock, logger: Logger, onChange: () => void) {
    this.#clock = clock;
    this.#logger = logger;
    this.#onChange = onChange;
  }

  filesOf(pattern: string): readonly string[] {
    return this.#matches.get(pattern) ?? [];
  }

  /** Expands the patterns now, and calls back whenever their files may have changed later. */
  set(patterns: readonly string[]): void {
    this.stop();
    this.#matches = new Map([...new Set(patterns)].map((pattern) => [pattern, this.#follow(pattern)]));
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    for (const watcher of this.#watchers.splice(0)) watcher.close();
  }

  #follow(pattern: string): readonly string[] {
    const folder = dirname(pattern);
    try {
      const watcher = watch(folder, (event) => event === 'rename' && this.#refreshIn(settleMs));
      this.#watchers.push(watcher.on('error', () => this.#refreshIn(retryMs)));
    } catch {
      this.#refreshIn(retryMs);
    }
    try {
      const entries = readdirSync(folder, { withFileTypes: true }).filter((entry) => !entry.isDirectory());
      const files = expandPattern(
        pattern,
        entries.map(({ name }) => name),
      );
      if (files.length <= maxFilesPerPattern) return files;
      this.#logger.warn(
        { pattern, files: files.length, maxFilesPerPattern },
        'a nodeFiles pattern matches too many files; those beyond the limit are not read',
      );
      // Prefer the files that are already being read.
      const before = new Set(this.filesOf(pattern));
      return files.sort((a, b) => Number(before.has(b)) - Number(before.has(a))).slice(0, maxFilesPerPattern);
    } catch {
      // Keep the known files, because an unreadable directory does not prove that they are gone.
      this.#refreshIn(retryMs);
      return this.filesOf(pattern);
    }
  }

  #refreshIn(delayMs: number): void {
    this.#cancelTimer ??= this.#clock.setTimer(delayMs, () => {
      this.set([...this.#matches.keys()]);
      this.#onChange();
    });
  }
}
