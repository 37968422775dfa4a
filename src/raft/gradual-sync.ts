/**
 * Syncs a large file in steps while it is written. One large sync at the end can block the Raft log's syncs on the same
 * file system until it completes.
 */
import type { FileHandle } from 'node:fs/promises';

const stepBytes = 2 << 20;

export class GradualSync {
  readonly #file: Pick<FileHandle, 'datasync'>;
  #unsynced = 0;

  constructor(file: Pick<FileHandle, 'datasync'>) {
    this.#file = file;
  }

  /** Records that `bytes` were written, and syncs once a step has accumulated. Rejects if the sync fails. */
  async wrote(bytes: number): Promise<void> {
    this.#unsynced += bytes;
    if (this.#unsynced < stepBytes) return;
    this.#unsynced = 0;
    await this.#file.datasync();
  }
}
