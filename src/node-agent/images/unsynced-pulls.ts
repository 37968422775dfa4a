/**
 * containerd may record what it pulls without syncing it. The agent therefore syncs the image file system after each
 * pull, and keeps a file from before the pull until after that sync. If a later boot finds the file, the power may have
 * failed in between, and the images are repaired before any of them is used.
 */
import { readFile, rm } from 'node:fs/promises';
import { Semaphore } from '../../lib/async/semaphore.ts';
import type { Clock } from '../../lib/clock.ts';
import { replaceFile } from '../../lib/fs/durable-file.ts';
import type { Logger } from '../../lib/logger.ts';

/** The content of the file, as JSON. */
interface Marker {
  readonly boot: string | undefined;
  /** Layers that were committed before this time are on disk. */
  readonly sinceMs: number;
}

export interface UnsyncedPullsOptions {
  /** If undefined, pulls are only synced. */
  readonly file: string | undefined;
  sync(): Promise<void>;
  repair(sinceMs: number): Promise<void>;
  readBoot(): Promise<string | undefined>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly logger: Logger;
}

export class UnsyncedPulls {
  readonly #options: UnsyncedPullsOptions;
  /** Orders the writes and removals of the file. */
  readonly #fileTurn = new Semaphore(1);
  #isMarked = false;
  /** The pulls that no finished sync covers, including those in progress. */
  #unsynced = 0;
  /** The ended pulls that wait for a sync to start. */
  #queued = 0;
  #lastSync = Promise.resolve();
  #recovery: Promise<void> | undefined;

  constructor(options: UnsyncedPullsOptions) {
    this.#options = options;
  }

  /** Resolves once images may be used. @throws Error if the repair fails; the next call tries again */
  recover(): Promise<void> {
    this.#recovery ??= this.#recover().catch((error) => {
      this.#recovery = undefined;
      throw error;
    });
    return this.#recovery;
  }

  /** Runs a pull. A failed pull is synced too, because its finished layers stay. The caller does not wait for that. */
  async run(pull: () => Promise<void>): Promise<void> {
    await this.recover();
    this.#unsynced++;
    try {
      await this.#fileTurn.run(() => this.#mark());
      await pull();
    } finally {
      this.#queueSync();
    }
  }

  async #recover(): Promise<void> {
    const { file, readBoot, repair } = this.#options;
    const marker = file === undefined ? undefined : await readMarker(file);
    if (!marker) return;
    if (marker.boot === undefined || marker.boot !== (await readBoot())) {
      await repair(marker.sinceMs);
      // A repair must not be repeated under running containers, so the file goes before any of them is created.
      await this.#options.sync();
      return rm(file!, { force: true });
    }
    // Only the agent has restarted, so nothing is lost yet.
    this.#isMarked = true;
    this.#unsynced++;
    this.#queueSync();
  }

  async #mark(): Promise<void> {
    const { file, readBoot, clock, logger } = this.#options;
    if (file === undefined || this.#isMarked) return;
    try {
      await replaceFile(file, JSON.stringify({ boot: await readBoot(), sinceMs: clock.nowMs() } satisfies Marker));
      this.#isMarked = true;
    } catch (err) {
      logger.warn({ err }, 'cannot record an image pull, so the image is not checked after a power cut');
    }
  }

  async #unmark(): Promise<void> {
    if (this.#unsynced > 0 || !this.#isMarked) return;
    this.#isMarked = false;
    await rm(this.#options.file!, { force: true });
  }

  /** One queued sync covers all pulls that end before it starts. If it fails, the file stays until another succeeds. */
  #queueSync(): void {
    if (this.#queued++ > 0) return;
    this.#lastSync = this.#lastSync
      .then(async () => {
        const covered = this.#queued;
        this.#queued = 0;
        try {
          await this.#options.sync();
        } finally {
          this.#unsynced -= covered;
        }
        await this.#fileTurn.run(() => this.#unmark());
      })
      .catch((err) => this.#options.logger.warn({ err }, 'cannot sync the pulled images to disk'));
  }
}

/** A file that cannot be parsed does not say when the pulls began, so every layer is then checked. */
async function readMarker(file: string): Promise<Marker | undefined> {
  try {
    const { boot, sinceMs } = JSON.parse(await readFile(file, 'utf8')) as Partial<Marker>;
    return { boot, sinceMs: sinceMs ?? 0 };
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? undefined : { boot: undefined, sinceMs: 0 };
  }
}
