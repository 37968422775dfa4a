/**
 * Records how far each pipeline has sent each file, in a journal of JSON lines that survives a kill. Each confirmed
 * batch appends to it with one write:
 *
 *   {"version":1}
 *   ["kube-system/all","1234:2026-01-02T03:04:05.1Z",5120,4096]                   the sent offsets of stdout and stderr
 *   ["kube-system/all","1234:2026-01-02T03:04:05.1Z",5120,4096,{"lines":12,…}]    a deleted file with an unreported gap
 *   ["kube-system/all","1234:2026-01-02T03:04:05.1Z"]                             removes the entry
 *   ["kube-system/all",{"name":"drops","value":{…}}]                              a pipeline note; no value removes it
 *
 * The last line for a file wins. A line truncated by a kill is ignored, so its batch is sent again. Agents that do not
 * support notes read a note as the removal of an unknown file, which is harmless.
 */
import { appendFileSync, closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { replaceFileSync } from '../../lib/fs/durable-file.ts';
import type { LogSource } from '../record.ts';

const version = 1;
/** The journal is compacted after this many bytes have been appended. */
const maxJournalBytes = 4 * 1024 * 1024;

export interface FilePosition {
  /**
   * The offset up to which this stream's lines need no more sending: they were delivered, skipped or counted as lost.
   */
  readonly stdout: number;
  readonly stderr: number;
  readonly gap?: Gap | undefined;
}

/** Lines that were deleted before they were sent. */
export interface Gap {
  readonly lines: number;
  /** The RFC 3339 times of the first and the last lost line. */
  readonly from: string;
  readonly to: string;
  readonly source: LogSource;
}

interface Note {
  readonly name: string;
  readonly value?: unknown;
}

type Row = [pipeline: string, file: string | Note, stdout?: number, stderr?: number, gap?: Gap];

export class Positions {
  readonly #path: string;
  readonly #byPipeline = new Map<string, Map<string, FilePosition>>();
  readonly #notes = new Map<string, Map<string, unknown>>();
  #file: number;
  #bytes = 0;
  /** Whether the last write failed, in which case the next change rewrites the whole file. */
  #isIncomplete = false;
  readonly #onError: (error: unknown) => void;

  /**
   * `onError` is called if a later write fails; the positions in memory stay correct.
   *
   * @throws Error if the file has an unsupported version, or cannot be read or rewritten
   */
  constructor(path: string, onError: (error: unknown) => void = rethrow) {
    this.#onError = onError;
    this.#path = path;
    if (existsSync(path)) this.#load(readFileSync(path, 'utf8'));
    this.#file = this.#rewrite();
  }

  get(pipeline: string, file: string): FilePosition | undefined {
    return this.#byPipeline.get(pipeline)?.get(file);
  }

  /** Returns the deleted files whose gaps have not been reported yet. */
  gaps(pipeline: string): [file: string, gap: Gap][] {
    return [...(this.#byPipeline.get(pipeline) ?? [])].flatMap(([file, { gap }]) => (gap ? [[file, gap]] : []));
  }

  /** An undefined position removes the file's entry. */
  set(pipeline: string, changes: Iterable<readonly [file: string, position: FilePosition | undefined]>): void {
    let text = '';
    for (const [file, position] of changes) {
      setNested(this.#byPipeline, pipeline, file, position);
      text += rowOf(pipeline, file, position);
    }
    this.#append(text);
  }

  /** Returns the files for which the pipeline has a position. */
  files(pipeline: string): string[] {
    return [...(this.#byPipeline.get(pipeline)?.keys() ?? [])];
  }

  /** Additional state that is saved with the positions, by pipeline and name. */
  get notes(): ReadonlyMap<string, ReadonlyMap<string, unknown>> {
    return this.#notes;
  }

  /** `value` is JSON; undefined removes the note. */
  setNote(pipeline: string, name: string, value: unknown): void {
    if (JSON.stringify(this.#notes.get(pipeline)?.get(name)) === JSON.stringify(value)) return;
    setNested(this.#notes, pipeline, name, value);
    this.#append(noteRowOf(pipeline, { name, value }));
  }

  #append(text: string): void {
    if (text === '') return;
    try {
      if (!this.#isIncomplete) appendFileSync(this.#file, text);
      this.#bytes += text.length;
      if (this.#bytes <= maxJournalBytes && !this.#isIncomplete) return;
      const old = this.#file;
      this.#file = this.#rewrite();
      this.#isIncomplete = false;
      closeSync(old);
    } catch (error) {
      // Report the error once and continue, because a full disk must not stop the sending that frees space.
      if (!this.#isIncomplete) this.#onError(error);
      this.#isIncomplete = true;
    }
  }

  get isEmpty(): boolean {
    return this.#byPipeline.size === 0;
  }

  /** Removes the positions of a deleted file, except those with an unreported gap. */
  forget(file: string): void {
    for (const [pipeline, files] of this.#byPipeline) {
      const position = files.get(file);
      if (position && !position.gap) this.set(pipeline, [[file, undefined]]);
    }
  }

  close(): void {
    closeSync(this.#file);
  }

  #load(text: string): void {
    const [head = '', ...rows] = text.split('\n');
    const found = head === '' ? version : (JSON.parse(head) as { version: number }).version;
    if (found !== version)
      throw new Error(
        `${this.#path} has format version ${found}, but this agent supports only ${version}: install the newer agent`,
      );
    for (const row of rows.map(parseRow)) {
      if (!row) continue;
      const [pipeline, file, stdout, stderr, gap] = row;
      const isThere = stdout !== undefined && stderr !== undefined;
      if (typeof file !== 'string') setNested(this.#notes, pipeline, file.name, file.value);
      else setNested(this.#byPipeline, pipeline, file, isThere ? { stdout, stderr, ...(gap && { gap }) } : undefined);
    }
  }

  /** Writes a compacted journal, and returns a descriptor for appending to it. */
  #rewrite(): number {
    const rows = [...this.#byPipeline].flatMap(([pipeline, files]) =>
      [...files].map(([file, position]) => rowOf(pipeline, file, position)),
    );
    const notes = [...this.#notes].flatMap(([pipeline, byName]) =>
      [...byName].map(([name, value]) => noteRowOf(pipeline, { name, value })),
    );
    const text = `${JSON.stringify({ version })}\n${rows.join('')}${notes.join('')}`;
    replaceFileSync(this.#path, text);
    this.#bytes = 0;
    return openSync(this.#path, 'a');
  }
}

function rethrow(error: unknown): never {
  throw error;
}

/** An undefined value removes the entry. */
function setNested<T>(all: Map<string, Map<string, T>>, pipeline: string, key: string, value: T | undefined): void {
  const own = all.get(pipeline) ?? new Map<string, T>();
  if (value !== undefined) all.set(pipeline, own.set(key, value));
  else if (own.delete(key) && own.size === 0) all.delete(pipeline);
}

function noteRowOf(pipeline: string, note: Note): string {
  return `${JSON.stringify([pipeline, note])}\n`;
}

function rowOf(pipeline: string, file: string, position: FilePosition | undefined): string {
  const { stdout, stderr, gap } = position ?? {};
  const row = position ? [pipeline, file, stdout, stderr, ...(gap ? [gap] : [])] : [pipeline, file];
  return `${JSON.stringify(row)}\n`;
}

function parseRow(line: string): Row | undefined {
  try {
    return JSON.parse(line) as Row;
  } catch {
    return undefined;
  }
}
