/**
 * Reads a blob while containerd is still downloading it, so that nodes that pull an image together can relay it to each
 * other. containerd 1.6 to 2.1 store it in `ingest/ANY/data`, next to `ref` (which ends with the digest) and `total`
 * (its size), and rename it into the store when it is complete.
 */
import { type FSWatcher, watch } from 'node:fs';
import { type FileHandle, open, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Blob, pieceBytes } from './blob.ts';

/** The polling interval, in case the file watcher reports no change. */
const pollMs = 250;
/** A download without progress for this long counts as abandoned. The reader has switched to another source by then. */
const stillLimitMs = 30_000;

/**
 * Opens the blob's download in containerd's content store `store`. Returns undefined if the blob is not being
 * downloaded or its size is unknown. The caller must close the result.
 */
export async function openArriving(store: string, digest: string): Promise<Blob | undefined> {
  const ingests = join(store, 'ingest');
  let latest: Ingest | undefined;
  for (const name of await readdir(ingests).catch(() => [])) {
    const found = await openIngest(join(ingests, name), digest).catch(() => undefined);
    if (!found) continue;
    // An aborted pull may have left an older ingest of the same blob, so use the newest.
    const [newer, older] = found.atMs > (latest?.atMs ?? 0) ? [found, latest] : [latest, found];
    await older?.file.close();
    latest = newer;
  }
  if (!latest) return undefined;
  const { path, file, sizeBytes } = latest;
  const changes = new Changes(path);
  return {
    sizeBytes,
    read: (start, end, memory) => follow(file, changes, start, end, memory),
    close() {
      changes.close();
      void file.close();
    },
  };
}

interface Ingest {
  readonly path: string;
  readonly file: FileHandle;
  readonly sizeBytes: number;
  readonly atMs: number;
}

/**
 * Returns undefined if the ingest is for another blob, or if containerd does not know the size and records 0.
 *
 * @throws Error if its files cannot be read, for example because the ingest has just ended
 */
async function openIngest(folder: string, digest: string): Promise<Ingest | undefined> {
  if (!(await readFile(join(folder, 'ref'), 'utf8')).endsWith(digest)) return undefined;
  const sizeBytes = Number(await readFile(join(folder, 'total'), 'utf8'));
  if (!(sizeBytes > 0)) return undefined;
  const path = join(folder, 'data');
  const file = await open(path);
  return { path, file, sizeBytes, atMs: (await file.stat()).mtimeMs };
}

async function* follow(
  file: FileHandle,
  changes: Changes,
  start: number,
  end: number,
  memory?: Buffer,
): AsyncGenerator<Buffer> {
  let movedMs = performance.now();
  for (let at = start; at < end; ) {
    const piece = memory ?? Buffer.allocUnsafe(Math.min(pieceBytes, end - at));
    const wanted = Math.min(piece.length, end - at);
    const { next } = changes;
    const { bytesRead } = await file.read(piece, 0, wanted, at);
    if (bytesRead > 0) {
      at += bytesRead;
      movedMs = performance.now();
      yield piece.subarray(0, bytesRead);
    }
    if (bytesRead === wanted) continue;
    if ((await file.stat()).nlink === 0 || performance.now() > movedMs + stillLimitMs)
      throw new Error('containerd is no longer downloading the blob');
    await next;
  }
}

/** Signals when a file changes, and at least every {@link pollMs}. */
class Changes {
  readonly #watcher: FSWatcher | undefined;
  readonly #timer: NodeJS.Timeout;
  #changed = Promise.withResolvers<void>();

  constructor(path: string) {
    const tell = () => {
      const { resolve } = this.#changed;
      this.#changed = Promise.withResolvers<void>();
      resolve();
    };
    this.#timer = setInterval(tell, pollMs).unref();
    try {
      this.#watcher = watch(path, tell).on('error', () => undefined);
    } catch {
      // The watch limit is reached or the file has just been removed; polling still works.
    }
  }

  /** Resolves at the next change or poll, or when this object is closed. */
  get next(): Promise<void> {
    return this.#changed.promise;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#watcher?.close();
    this.#changed.resolve();
  }
}
