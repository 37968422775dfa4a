/**
 * A JSON file that survives a power loss: it is replaced as a whole, and synced before `save` resolves.
 *
 * A file that cannot be read is never overwritten, because it may list devices that running pods use.
 */
import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { makeDirectory, replaceFile } from '../../lib/fs/durable-file.ts';

const FORMAT = 1;

export class Checkpoint<T extends object> {
  readonly #file: string;
  readonly #snapshot: () => T;
  #problem: Error | undefined;
  #running: Promise<unknown> = Promise.resolve();
  #queued: Promise<void> | undefined;

  constructor(file: string, snapshot: () => T) {
    this.#file = file;
    this.#snapshot = snapshot;
  }

  /** Why the file could not be loaded. No devices may be handed out while it is set. */
  get problem(): Error | undefined {
    return this.#problem;
  }

  /**
   * Reads the file, if it exists, and passes its content to `restore`. An error in either step is stored in
   * {@link problem}.
   */
  async load(restore: (state: T) => void): Promise<void> {
    try {
      const { format, ...state } = JSON.parse(await readFile(this.#file, 'utf8'));
      if (format !== FORMAT) throw new Error(`its format number is ${format ?? 'missing'}, but must be ${FORMAT}`);
      restore(state);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
      const remedy = 'Drain the node, delete the file and restart the agent';
      this.#problem = new Error(`cannot read ${this.#file}: ${(error as Error).message}. ${remedy}`);
    }
  }

  /** Resolves once the state as of this call, or a later one, is on disk. Concurrent calls share a write. */
  save(): Promise<void> {
    if (this.#problem) return Promise.reject(this.#problem);
    if (this.#queued) return this.#queued;
    const write = this.#running.then(() => {
      this.#queued = undefined;
      return this.#write(JSON.stringify({ format: FORMAT, ...this.#snapshot() }));
    });
    this.#queued = write;
    // Callers see the failure through `write`.
    this.#running = write.catch(() => undefined);
    return write;
  }

  async #write(text: string): Promise<void> {
    await makeDirectory(dirname(this.#file));
    await replaceFile(this.#file, text);
  }
}
