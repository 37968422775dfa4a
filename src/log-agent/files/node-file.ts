/**
 * Tracks a node log file for one pipeline as a series of generations. A generation is the content written between two
 * rotations.
 *
 * A generation keeps its position and the ids of its lines when its file is renamed, and when it is copied and the
 * original truncated (`copytruncate`). Neither inode nor first line identifies it: inodes are reused, and many files
 * always begin with the same header. Each generation therefore has a random id, and a sample of its content is saved
 * with the positions.
 */
import { randomBytes } from 'node:crypto';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type ContentSample, sampleOf, startsWith } from './content-sample.ts';
import type { LogFile, LogFiles, ReadAt } from './log-folder.ts';
import { PlainFiles } from './plain-files.ts';
import type { Positions } from './positions.ts';
import { inspectFiles, type OpenFile, unlessMissing } from './rotated-files.ts';

const notePrefix = 'file:';
const keyPrefix = 'generation:';

interface Generation {
  readonly id: string;
  /** The key under which its position is saved. */
  readonly key: string;
  readonly inode: number;
  /** A sample of the content read so far, or of the content when the file was first seen if that is longer. */
  readonly sample: ContentSample;
  /** A copy that was seen before the original was truncated. It may be shorter than the content read so far. */
  readonly copy?: { readonly inode: number; readonly sample: ContentSample } | undefined;
}

export interface NodeFileOptions {
  readonly file: string;
  readonly pipeline: string;
  readonly positions: Positions;
  /** Whether the file appeared after the pipeline started. If not, its content at the first scan is skipped. */
  readonly isNewFile?: boolean | undefined;
}

export class NodeFile implements LogFiles {
  path: string;
  readonly #options: NodeFileOptions;

  constructor(options: NodeFileOptions) {
    this.#options = options;
    this.path = dirname(options.file);
  }

  /** Performs the first scan, which fixes the start position, unless that has already happened. */
  async markStart(): Promise<void> {
    if (!this.#generations) await this.files();
  }

  async files(): Promise<LogFile[] | undefined> {
    const known = this.#generations;
    const found = await inspectFiles(this.#options.file, (files) => identify(files, known ?? []));
    // The first scan counts even if the directory is missing, so that files created later are sent in full.
    if (!known) await this.#begin(found ?? new Map());
    if (!found && known) return undefined;
    const kept = [...(found?.values() ?? [])];
    this.#store(kept);
    const { positions, pipeline } = this.#options;
    const gone = (known ?? []).filter(({ id }) => !kept.some((one) => one.id === id));
    positions.set(
      pipeline,
      gone.map(({ key }) => [key, undefined]),
    );
    return [...(found ?? [])].map(([{ path, sizeBytes, modifiedMs }, { key, id }]) => ({
      path,
      key,
      salt: id,
      attempt: 0,
      sizeBytes,
      modifiedMs,
    }));
  }

  readonly readAt: ReadAt = async ({ path, key }, at, block) => {
    const generation = this.#generations?.find((one) => one.key === key);
    const handle = generation && (await open(path, 'r').catch(unlessMissing));
    if (!handle) return undefined;
    try {
      if ((await handle.stat()).ino !== generation.inode) return undefined;
      const { bytesRead } = await handle.read(block, 0, block.length, at);
      const hasGrown = bytesRead > 0 && at + bytesRead > generation.sample.sizeBytes;
      const sample = hasGrown ? await sampleOf(handle, at + bytesRead) : generation.sample;
      // Check this last, to detect a truncation during the reads above.
      if (!(await startsWith(handle, generation.sample))) return undefined;
      this.#store((this.#generations ?? []).map((one) => (one.key === key ? { ...one, sample } : one)));
      return bytesRead;
    } finally {
      await handle.close();
    }
  };

  /** Undefined before the first scan. */
  get #generations(): readonly Generation[] | undefined {
    const { positions, pipeline, file } = this.#options;
    return positions.notes.get(pipeline)?.get(notePrefix + file) as Generation[] | undefined;
  }

  #store(generations: readonly Generation[]): void {
    const { positions, pipeline, file } = this.#options;
    positions.setNote(pipeline, notePrefix + file, generations);
  }

  /**
   * Sets the start positions: adopts those of an earlier agent version, or else skips the existing content unless the
   * file is new.
   */
  async #begin(found: Map<OpenFile, Generation>): Promise<void> {
    const { positions, pipeline, file, isNewFile } = this.#options;
    const oldFiles = ((await new PlainFiles(file).files()) ?? []).filter(({ key }) => positions.get(pipeline, key));
    for (const [one, generation] of found) {
      const old = oldFiles.find(({ key }) => key.startsWith(`${one.inode}:`));
      const isAdopted = old !== undefined && positions.get(pipeline, old.key)!.stdout <= old.sizeBytes;
      if (isAdopted) found.set(one, { ...generation, key: old.key });
      else if (oldFiles.length === 0 && !isNewFile)
        positions.set(pipeline, [[generation.key, { stdout: one.sizeBytes, stderr: one.sizeBytes }]]);
    }
  }
}

/**
 * Returns the generation of each file, in the files' order. A copy of the current file gets none until the original is
 * truncated.
 */
async function identify(files: readonly OpenFile[], known: readonly Generation[]): Promise<Map<OpenFile, Generation>> {
  const found = new Map<OpenFile, Generation>();
  const homeless = new Set(known);
  for (const file of files) {
    const generation = [...homeless].find(({ inode }) => inode === file.inode);
    if (!generation || !(await startsWith(file.handle, generation.sample))) continue;
    found.set(file, { ...generation, copy: undefined });
    homeless.delete(generation);
  }
  const current = files.find((file) => file.isCurrent && found.has(file));
  for (const file of files) {
    if (found.has(file)) continue;
    const own = { inode: file.inode, sample: await sampleOf(file.handle, file.sizeBytes) };
    const original = file.isCurrent ? undefined : await originalOf(file, homeless);
    if (original) {
      homeless.delete(original);
      found.set(file, { ...original, ...own, copy: undefined });
    } else if (current && (await startsWith(current.handle, own.sample))) {
      found.set(current, { ...found.get(current)!, copy: own });
    } else {
      const id = randomBytes(9).toString('base64url');
      found.set(file, { id, key: keyPrefix + id, ...own });
    }
  }
  return new Map(files.flatMap((file) => (found.has(file) ? [[file, found.get(file)!]] : [])));
}

async function originalOf(file: OpenFile, generations: Iterable<Generation>): Promise<Generation | undefined> {
  for (const generation of generations) {
    const { copy, sample } = generation;
    if (await startsWith(file.handle, copy?.inode === file.inode ? copy.sample : sample)) return generation;
  }
  return undefined;
}

/** Removes what is stored about a pipeline's node files other than `kept`. */
export function forgetNodeFiles(positions: Positions, pipeline: string, kept: ReadonlySet<string>): void {
  const unused = new Set(positions.files(pipeline).filter((key) => key.startsWith(keyPrefix)));
  for (const [name, value] of [...(positions.notes.get(pipeline) ?? [])]) {
    if (!name.startsWith(notePrefix)) continue;
    const isKept = kept.has(name.slice(notePrefix.length));
    for (const { key } of value as Generation[]) {
      if (isKept) unused.delete(key);
      else unused.add(key);
    }
    if (!isKept) positions.setNote(pipeline, name, undefined);
  }
  positions.set(
    pipeline,
    [...unused].map((key) => [key, undefined]),
  );
}
