/**
 * Tracks backups that read a volume in place or copy it into a snapshot. They are aborted when another operation needs
 * the volume.
 */

interface Reader {
  readonly abort: AbortController;
  readonly ended: Promise<unknown>;
  /** Whether the reader needs the volume to stay unmounted. */
  readonly isExclusive: boolean;
}

export class Readers {
  readonly #readers = new Map<string, Reader>();
  readonly #copies = new Map<AbortController, string>();

  /**
   * Runs `copy` so that {@link cancelCopies} can abort it. `copy` takes the volume's lock, and must release it when its
   * signal is aborted.
   */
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

  /**
   * Aborts the volume's snapshots that are in progress through {@link copying}. Call this before waiting for the
   * volume's lock.
   */
  cancelCopies(id: string): void {
    for (const [abort, copied] of this.#copies)
      if (copied === id) abort.abort(new Error('the volume was unmounted during the snapshot'));
  }

  /**
   * Registers and starts a reader. The caller must hold the volume's lock. `read` continues after the lock is released,
   * and must not need it. Rejects if `read` fails or is aborted, or if the volume already has a reader.
   */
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

  /**
   * Aborts a conflicting reader and waits for it to stop. Resolves to whether there was one. The caller must hold the
   * volume's lock.
   */
  async end(id: string, cause: 'mounted' | 'moved' | 'deleted'): Promise<boolean> {
    const reader = this.#readers.get(id);
    if (!reader || (cause === 'mounted' && !reader.isExclusive)) return false;
    reader.abort.abort(new Error(`the volume was ${cause} while the backup was reading it`));
    await reader.ended;
    return true;
  }
}
