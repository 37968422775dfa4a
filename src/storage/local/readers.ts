/** Backups that read a volume itself, or copy it into a snapshot. They give way to whatever else needs the volume. */

interface Reader {
  readonly abort: AbortController;
  readonly ended: Promise<unknown>;
  /** It needs the volume to stay unmounted. */
  readonly isExclusive: boolean;
}

export class Readers {
  readonly #readers = new Map<string, Reader>();
  readonly #copies = new Map<AbortController, string>();

  /** `copy` takes the volume's turn, and must give it up when its signal is aborted. */
  async copying(id: string, copy: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const abort = new AbortController();
    this.#copies.set(abort, id);
    try {
      await copy(abort.signal);
    } catch (error) {
      abort.signal.throwIfAborted();
      throw error;
    } finally {
      this.#copies.delete(abort);
    }
  }

  /** Call it before waiting for the volume's turn. */
  cancelCopies(id: string): void {
    for (const [abort, copied] of this.#copies)
      if (copied === id) abort.abort(new Error('the volume was unmounted during the snapshot'));
  }

  /** Call it with the volume's turn. `read` goes on after the turn, and must not need it. Rejects if it is ended. */
  start<T>(id: string, isExclusive: boolean, read: (signal: AbortSignal) => Promise<T>): Promise<T> {
    if (this.#readers.has(id)) return Promise.reject(new Error('another backup is reading the volume'));
    const abort = new AbortController();
    const result = read(abort.signal).finally(() => {
      this.#readers.delete(id);
      abort.signal.throwIfAborted();
    });
    this.#readers.set(id, { abort, isExclusive, ended: result.catch(() => undefined) });
    return result;
  }

  /** Call it with the volume's turn. Resolves, once the reader has ended, to whether there was one. */
  async end(id: string, cause: 'mounted' | 'moved' | 'deleted'): Promise<boolean> {
    const reader = this.#readers.get(id);
    if (!reader || (cause === 'mounted' && !reader.isExclusive)) return false;
    reader.abort.abort(new Error(`the volume was ${cause} while the backup read it`));
    await reader.ended;
    return true;
  }
}
