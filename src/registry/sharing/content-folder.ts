/**
 * Read-only access to containerd's content store, which has one file per blob, named by its digest. A stored blob is
 * verified before it is first served and whenever its inode, size or modification time changes, and is not served if it
 * is damaged. Blobs that containerd stores while this runs are trusted at first, since containerd has just verified
 * them. An open blob stays readable if containerd removes it.
 */
import { createHash } from 'node:crypto';
import type { Stats } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { watchDirectory } from '../../lib/fs/watch-directory.ts';
import type { Logger } from '../../lib/logger.ts';
import { openArriving } from './arriving-blob.ts';
import { type Blob, digestPattern, pieceBytes } from './blob.ts';
import { readFile } from './read-file.ts';

const maxChecked = 20_000;

export class ContentFolder {
  readonly #store: string;
  readonly #folder: string;
  readonly #logger: Logger;
  /**
   * For each verified or trusted blob, the file's inode, size and modification time (`signature`), and whether the file
   * is intact.
   */
  readonly #checked = new Map<string, { readonly signature: string; readonly isWhole: Promise<boolean> }>();
  readonly #damaged = new Set<string>();
  /** The names found by the last listing. */
  #listed: ReadonlySet<string> | undefined;
  #stopWatching: (() => void) | undefined;
  #onChange: () => void = () => undefined;

  /** `root` is containerd's data directory (`/var/lib/containerd`). */
  constructor(root: string, logger: Logger) {
    this.#store = join(root, 'io.containerd.content.v1.content');
    this.#folder = join(this.#store, 'blobs/sha256');
    this.#logger = logger;
  }

  /**
   * Starts watching the store. `onChange` is called when a blob is added, removed or found to be damaged, often several
   * times per blob.
   */
  async watch(onChange: () => void): Promise<void> {
    this.#onChange = onChange;
    await mkdir(this.#folder, { recursive: true });
    this.#stopWatching = watchDirectory(this.#folder, onChange, {
      onPolling: (err) => this.#logger.warn({ err }, 'cannot watch the images of this node'),
    });
  }

  stop(): void {
    this.#stopWatching?.();
  }

  /** Returns the hexadecimal digests of the stored blobs, except those known to be damaged. */
  async list(): Promise<string[]> {
    const names = (await readdir(this.#folder)).filter((name) => digestPattern.test(`sha256:${name}`));
    const before = this.#listed;
    this.#listed = new Set(names);
    if (before) for (const name of names) if (!before.has(name)) await this.#trust(name);
    return names.filter((name) => !this.#damaged.has(name));
  }

  /** Opens a blob that containerd is still downloading, or returns undefined. The caller must close it. */
  openArriving(digest: string): Promise<Blob | undefined> {
    return openArriving(this.#store, digest);
  }

  /**
   * Opens a stored blob, which the caller must close. Returns undefined if the blob is missing, damaged or cannot be
   * verified.
   */
  async open(digest: string): Promise<Blob | undefined> {
    const name = digest.slice('sha256:'.length);
    const file = await open(join(this.#folder, name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined;
      throw error;
    });
    if (!file) return undefined;
    try {
      const state = await file.stat();
      if (await this.#isWhole(name, file, signatureOf(state))) return blobOf(file, state.size);
    } catch (error) {
      this.#logger.warn({ err: error, digest }, 'cannot read an image blob');
    }
    await file.close();
    return undefined;
  }

  #isWhole(name: string, file: FileHandle, signature: string): Promise<boolean> {
    const known = this.#checked.get(name);
    if (known?.signature === signature) return known.isWhole;
    const isWhole = hashOf(file).then((hash) => {
      if (hash === name) this.#damaged.delete(name);
      else {
        this.#damaged.add(name);
        this.#onChange();
        this.#logger.error({ digest: `sha256:${name}` }, 'an image blob is damaged and is not served to other nodes');
      }
      return hash === name;
    });
    this.#remember(name, signature, isWhole);
    isWhole.catch(() => this.#checked.delete(name));
    return isWhole;
  }

  /**
   * Trusts a blob that containerd has stored since the last listing. If its inode, size or modification time changes
   * later, it is verified again.
   */
  async #trust(name: string): Promise<void> {
    const state = await stat(join(this.#folder, name)).catch(() => undefined);
    if (state && !this.#checked.has(name)) this.#remember(name, signatureOf(state), Promise.resolve(true));
  }

  #remember(name: string, signature: string, isWhole: Promise<boolean>): void {
    if (this.#checked.size >= maxChecked) this.#checked.clear();
    this.#checked.set(name, { signature, isWhole });
  }
}

function signatureOf({ ino, size, mtimeMs }: Stats): string {
  return `${ino}/${size}/${mtimeMs}`;
}

function blobOf(file: FileHandle, sizeBytes: number): Blob {
  return {
    sizeBytes,
    read: (start, end, memory) => readFile(file, start, end, memory),
    close: () => void file.close(),
  };
}

async function hashOf(file: FileHandle): Promise<string> {
  const hash = createHash('sha256');
  for await (const piece of readFile(file, 0, Number.POSITIVE_INFINITY, Buffer.allocUnsafe(pieceBytes)))
    hash.update(piece);
  return hash.digest('hex');
}
