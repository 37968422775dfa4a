/**
 * Caches state from the masters (the assigned objects, the network state) in a file, so that a restarted agent keeps
 * its pods, DNS and policies without a master. Each cache is one JSON file, replaced atomically and readable only by
 * its owner. An unreadable file is treated as missing, because the next full update from a master restores everything.
 */
import { type FileHandle, mkdir, open, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { Slices } from '../../lib/async/time-slices.ts';
import type { Clock } from '../../lib/clock.ts';
import { renameDurably } from '../../lib/fs/durable-file.ts';
import { jsonPieces } from '../../lib/json-pieces.ts';
import type { Logger } from '../../lib/logger.ts';
import type { WantedState } from './wanted-set.ts';

/** The default delay before a write, which batches changes. */
const WRITE_DELAY_MS = 200;
const FORMAT = 1;
/** Serialization is split down to this depth: the root, `objects`, and their lists. Deeper values are small. */
const PIECES_DEPTH = 3;
const CHUNK_CHARS = 256 * 1024;

export class WantedCache<S extends object = WantedState> {
  readonly #path: string;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #cancelTimer: (() => void) | undefined;
  readonly #delayMs: number;
  #state: (() => S) | undefined;
  #writing: Promise<void> = Promise.resolve();

  constructor(path: string, clock: Clock, logger: Logger, delayMs = WRITE_DELAY_MS) {
    this.#delayMs = delayMs;
    this.#path = path;
    this.#clock = clock;
    this.#logger = logger;
  }

  async load(): Promise<S | undefined> {
    try {
      const file = JSON.parse(await readFile(this.#path, 'utf8')) as S & { format: number };
      return file.format === FORMAT ? file : undefined;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        this.#logger.warn({ err: error, path: this.#path }, 'cannot read the cached cluster state');
      return undefined;
    }
  }

  /** Schedules a write of the value that `state` returns. Several calls are merged into one write. */
  save(state: () => S): void {
    this.#state = state;
    this.#cancelTimer ??= this.#clock.setTimer(this.#delayMs, () => {
      this.#cancelTimer = undefined;
      void this.flush();
    });
  }

  /** Performs any pending write now. */
  flush(): Promise<void> {
    const state = this.#state;
    this.#state = undefined;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (state) this.#writing = this.#writing.then(() => this.#write(state()));
    return this.#writing;
  }

  async #write(state: S): Promise<void> {
    const temporary = `${this.#path}.tmp`;
    try {
      await mkdir(dirname(this.#path), { recursive: true });
      const file = await open(temporary, 'w', 0o600);
      try {
        await writeInSlices(file, { format: FORMAT, ...state });
        await file.datasync();
      } finally {
        await file.close();
      }
      await renameDurably(temporary, this.#path);
    } catch (error) {
      // The agent keeps running without the cache, which only its next start reads.
      this.#logger.error({ err: error, path: this.#path }, 'cannot save the cached cluster state');
    }
  }
}

/**
 * Yields to the event loop while writing, because a large cluster's network state is megabytes and rule updates must
 * continue.
 */
async function writeInSlices(file: FileHandle, value: object): Promise<void> {
  const slices = new Slices();
  let chunk = '';
  for (const piece of jsonPieces(value, PIECES_DEPTH)) {
    chunk += piece;
    if (chunk.length >= CHUNK_CHARS) {
      await file.writeFile(chunk);
      chunk = '';
    }
    if (slices.due) await slices.next();
  }
  await file.writeFile(chunk);
}
