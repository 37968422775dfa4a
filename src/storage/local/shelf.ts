/**
 * What a disk holds of one kind, volumes or snapshots: a folder for each, with its image and its record.
 *
 *   DISK/volumes/ID/record.json, image
 *   DISK/snapshots/ID/record.json, image
 *   DISK/unfinished/ID/…
 *
 * One comes and goes by a single `rename`: it is made in `unfinished`, and before it is removed it goes back there. Whatever lies there at a start is removed.
 */
import { mkdir, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { AnyRecord } from './records.ts';

const recordFile = 'record.json';

export class Shelf<R extends AnyRecord> {
  readonly #folder: string;
  readonly #unfinished: string;
  readonly #records = new Map<string, R>();

  constructor(disk: string, kind: 'volumes' | 'snapshots') {
    this.#folder = join(disk, kind);
    this.#unfinished = join(disk, 'unfinished');
  }

  /**
   * Reads what is there. `rebuild` stands in for a record that cannot be read. Resolves to the directories without a
   * record or an image: they are left alone.
   */
  async load(rebuild?: (id: string, image: string) => Promise<R | undefined>): Promise<string[]> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    const unreadable: string[] = [];
    for (const id of await readdir(this.#folder)) {
      const stored = await readRecord<R>(join(this.#folder, id));
      const record = stored?.id === id ? stored : await rebuild?.(id, this.imageOf(id));
      if (record && (await this.hasImage(id))) this.#records.set(id, record);
      else unreadable.push(join(this.#folder, id));
    }
    return unreadable;
  }

  get records(): Iterable<R> {
    return this.#records.values();
  }

  get(id: string): R | undefined {
    return this.#records.get(id);
  }

  imageOf(id: string): string {
    return join(this.#folder, id, 'image');
  }

  /** False only if it is known to be gone. */
  hasImage(id: string): Promise<boolean> {
    return stat(this.imageOf(id)).then(
      () => true,
      ({ code }: NodeJS.ErrnoException) => code !== 'ENOENT' && code !== 'ENOTDIR',
    );
  }

  /** `make` fills the image, and resolves to the record as it is then. @throws what `make` throws; then nothing is left of it */
  async add(draft: R, make: (image: string) => Promise<R>): Promise<R> {
    const building = join(this.#unfinished, draft.id);
    await mkdir(building, { recursive: true, mode: 0o700 });
    try {
      // First, so that a start knows what was going on.
      await writeRecord(building, draft);
      const record = await make(join(building, 'image'));
      if (record !== draft) await writeRecord(building, record);
      await rename(building, join(this.#folder, draft.id));
      await syncFolder(this.#folder);
      this.#records.set(draft.id, record);
      return record;
    } catch (error) {
      await rm(building, { recursive: true, force: true });
      throw error;
    }
  }

  /** Runs `use` with the path of an image that is removed afterwards, or by the next start. */
  async withUnfinished<T>(draft: R, use: (image: string) => Promise<T>): Promise<T> {
    const building = join(this.#unfinished, draft.id);
    await mkdir(building, { recursive: true, mode: 0o700 });
    try {
      await writeRecord(building, draft);
      return await use(join(building, 'image'));
    } finally {
      await rm(building, { recursive: true, force: true });
    }
  }

  async replace(record: R): Promise<void> {
    await writeRecord(join(this.#folder, record.id), record);
    this.#records.set(record.id, record);
  }

  async remove(id: string): Promise<void> {
    const leaving = join(this.#unfinished, id);
    await mkdir(this.#unfinished, { recursive: true, mode: 0o700 });
    await rename(join(this.#folder, id), leaving);
    this.#records.delete(id);
    await syncFolder(this.#folder);
    await rm(leaving, { recursive: true, force: true });
  }
}

/** Has this disk been used before? */
export async function isShelved(disk: string): Promise<boolean> {
  return (await stat(join(disk, 'volumes')).catch(() => undefined)) !== undefined;
}

/** What was being made or removed when the driver ended. */
export async function readUnfinished(disk: string): Promise<AnyRecord[]> {
  const unfinished = join(disk, 'unfinished');
  const names = await readdir(unfinished).catch(() => []);
  const records = await Promise.all(names.map((name) => readRecord(join(unfinished, name))));
  return records.filter((record) => record !== undefined);
}

export async function removeUnfinished(disk: string): Promise<void> {
  await rm(join(disk, 'unfinished'), { recursive: true, force: true });
}

async function readRecord<R extends AnyRecord>(folder: string): Promise<R | undefined> {
  try {
    return JSON.parse(await readFile(join(folder, recordFile), 'utf8'));
  } catch {
    // Not written yet, or damaged: the caller says what that means.
    return undefined;
  }
}

async function writeRecord(folder: string, record: AnyRecord): Promise<void> {
  const path = join(folder, recordFile);
  const file = await open(`${path}.tmp`, 'w', 0o600);
  try {
    await file.writeFile(JSON.stringify(record));
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(`${path}.tmp`, path);
  await syncFolder(dirname(path));
}

async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  await folder.sync().finally(() => folder.close());
}
