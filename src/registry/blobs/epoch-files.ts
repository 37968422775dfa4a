/**
 * Records what a node knows about its blobs in each epoch of the cluster. A restore or recovery begins a new epoch.
 *
 *   blobs/epochs/EPOCH/ALGORITHM.HEX.known   empty; the blob was recorded or newly stored in that epoch
 *   blobs/epochs/EPOCH/NAME.manifest         a copy of a manifest with its tags (`../reconcile/manifest-copy.ts`)
 *
 * EPOCH is a hash. If a known blob has no record, the record was deleted on purpose or its push did not finish. Any
 * other blob without a record may have been lost from the cluster state, and must be kept. The files are below `blobs/`
 * so that they stay and move with the blobs.
 */
import { createHash, randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { renameDurably } from '../../lib/fs/durable-file.ts';
import type { Digest } from '../digest.ts';
import { RegistryError } from '../registry-error.ts';

export const epochsFolder = 'epochs';
const knownSuffix = '.known';
const manifestSuffix = '.manifest';
const idPattern = /^([0-9a-f]{16})\.([0-9a-f]{64})$/;

export interface StoredManifest {
  /** The hash of the copy's epoch and its name, joined by a dot. */
  readonly id: string;
  readonly name: string;
  /** Whether the copy belongs to the requesting master's epoch. */
  readonly isCurrent: boolean;
}

export class EpochFiles {
  readonly #root: string;

  constructor(blobsFolder: string) {
    this.#root = join(blobsFolder, epochsFolder);
  }

  /**
   * Records these blobs as known in the epoch. The marker files are not synced, because losing one only causes a blob
   * to be kept.
   */
  async markKnown(epoch: string, digests: readonly Digest[]): Promise<void> {
    const folder = await this.#make(epoch);
    for (const digest of digests) await writeFile(join(folder, knownName(digest)), '', { mode: 0o600 });
  }

  async known(epoch: string): Promise<Set<Digest>> {
    const names = await namesIn(join(this.#root, hashOf(epoch)), knownSuffix);
    return new Set(names.map((name) => name.replace('.', ':')));
  }

  /** Removes a deleted blob's `.known` files from all epochs, so that it counts as unknown if its file is restored. */
  async forget(digest: Digest): Promise<void> {
    for (const epoch of await namesIn(this.#root))
      await rm(join(this.#root, epoch, knownName(digest)), { force: true });
  }

  async listManifests(epoch: string): Promise<StoredManifest[]> {
    const found: StoredManifest[] = [];
    for (const folder of await namesIn(this.#root)) {
      const isCurrent = folder === hashOf(epoch);
      for (const name of await namesIn(join(this.#root, folder), manifestSuffix))
        found.push({ id: `${folder}.${name}`, name, isCurrent });
    }
    return found;
  }

  async putManifest(epoch: string, name: string, content: Buffer): Promise<StoredManifest> {
    const id = `${hashOf(epoch)}.${name}`;
    const path = this.#manifestFile(id);
    const next = join(await this.#make(epoch), `${randomUUID()}.new`);
    try {
      await writeFile(next, content, { mode: 0o600, flush: true });
      await renameDurably(next, path);
    } finally {
      await rm(next, { force: true });
    }
    return { id, name, isCurrent: true };
  }

  readManifest(id: string): Promise<Buffer> {
    return readFile(this.#manifestFile(id));
  }

  removeManifest(id: string): Promise<void> {
    return rm(this.#manifestFile(id), { force: true });
  }

  async #make(epoch: string): Promise<string> {
    const folder = join(this.#root, hashOf(epoch));
    await mkdir(folder, { recursive: true, mode: 0o700 });
    return folder;
  }

  #manifestFile(id: string): string {
    const [, epoch, name] = idPattern.exec(id) ?? [];
    if (epoch === undefined) throw new RegistryError('NAME_INVALID', `"${id}" is not a valid ID of a manifest copy`);
    return join(this.#root, epoch, `${name}${manifestSuffix}`);
  }
}

function hashOf(epoch: string): string {
  return createHash('sha256').update(epoch).digest('hex').slice(0, 16);
}

function knownName(digest: Digest): string {
  return `${digest.replace(':', '.')}${knownSuffix}`;
}

/** Returns the directory's file names that end with `suffix`, with the suffix removed. */
async function namesIn(folder: string, suffix = ''): Promise<string[]> {
  const names = await readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  return names.filter((name) => name.endsWith(suffix)).map((name) => name.slice(0, name.length - suffix.length));
}
