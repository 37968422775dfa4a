/**
 * How far each pipeline has sent each file, kept over kills. One file of JSON lines, to which every confirmed batch appends with one write:
 *
 *   {"version":1}
 *   ["kube-system/all","1234:2026-01-02T03:04:05.1Z",5120,4096]                   up to here: lines of stdout, of stderr
 *   ["kube-system/all","1234:2026-01-02T03:04:05.1Z",5120,4096,{"lines":12,…}]    the file is gone; these lines of it were not sent, which is still to be told
 *   ["kube-system/all","1234:2026-01-02T03:04:05.1Z"]                             forgotten
 *   ["kube-system/all",{"name":"drops","value":{…}}]                              a note about the pipeline; without a value: forgotten
 *
 * Agents that know no notes read such a line as a forgotten file, which changes nothing.
 * The last line about a file counts. One that was cut off by a kill is ignored: its batch is sent again.
 */
import { appendFileSync, closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { replaceFileSync } from '../../lib/fs/durable-file.ts';
import type { LogSource } from '../record.ts';

const version = 1;
/** Then it is written anew. */
const maxJournalBytes = 4 * 1024 * 1024;

export interface FilePosition {
  /** Everything before this byte has arrived, as far as it is of this stream. */
  readonly stdout: number;
  readonly stderr: number;
  readonly gap?: Gap | undefined;
}

/** Lines that were deleted before they were sent. */
export interface Gap {
  readonly lines: number;
  /** Times of the first and the last of them, RFC 3339. */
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
  /** A write has failed, so the next change rewrites the file. */
  #isIncomplete = false;
  readonly #onError: (error: unknown) => void;

  /**
   * `onError`: a later write has failed. The positions are still right in memory.
   * @throws Error when a newer version has written the file, or when it cannot be read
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

  /** Files that are gone, of which something is still to be told. */
  gaps(pipeline: string): [file: string, gap: Gap][] {
    return [...(this.#byPipeline.get(pipeline) ?? [])].flatMap(([file, { gap }]) => (gap ? [[file, gap]] : []));
  }

  /** Undefined: the file is gone, or nobody has to know any more. */
  set(pipeline: string, changes: Iterable<readonly [file: string, position: FilePosition | undefined]>): void {
    let text = '';
    for (const [file, position] of changes) {
      setNested(this.#byPipeline, pipeline, file, position);
      text += rowOf(pipeline, file, position);
    }
    this.#append(text);
  }

  /** The files of which a pipeline has a position. */
  files(pipeline: string): string[] {
    return [...(this.#byPipeline.get(pipeline)?.keys() ?? [])];
  }

  /** By pipeline and name: other state that has to last as long as the positions do. */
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
      // A full disk must not stop the sending that frees it.
      if (!this.#isIncomplete) this.#onError(error);
      this.#isIncomplete = true;
    }
  }

  get isEmpty(): boolean {
    return this.#byPipeline.size === 0;
  }

  /** The file is gone. What is still to be told of it stays. */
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
      throw new Error(`${this.#path} is of version ${found}, and this agent knows ${version}: install the newer agent`);
    for (const row of rows.map(parseRow)) {
      if (!row) continue;
      const [pipeline, file, stdout, stderr, gap] = row;
      const isThere = stdout !== undefined && stderr !== undefined;
      if (typeof file !== 'string') setNested(this.#notes, pipeline, file.name, file.value);
      else setNested(this.#byPipeline, pipeline, file, isThere ? { stdout, stderr, ...(gap && { gap }) } : undefined);
    }
  }

  /** Returns the file, open for more. */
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

/** Undefined removes the entry. */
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
