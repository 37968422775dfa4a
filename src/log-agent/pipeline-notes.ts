/** Per-pipeline state that a node saves together with the positions. */
import type { LogPipeline } from '../api/log-pipelines/types.ts';
import { isPattern, matchesPattern } from './files/file-patterns.ts';
import { forgetNodeFiles } from './files/node-file.ts';
import type { Positions } from './files/positions.ts';
import { nameOf } from './running-pipeline.ts';

/** The events of one pipeline that this node has dropped since the pipeline was created. */
export interface DropTotal {
  readonly events: number;
  /** The reason for the latest drop. */
  readonly reason: string;
}

const maxReasonLength = 500;

export class PipelineNotes {
  readonly #positions: Positions;

  constructor(positions: Positions) {
    this.#positions = positions;
  }

  /** Records the pipeline's UID, and discards the state of an earlier pipeline with the same name. */
  begin(pipeline: LogPipeline): void {
    const name = nameOf(pipeline);
    const before = this.#get<string>(name, 'uid');
    if (before !== undefined && before !== pipeline.metadata.uid) this.#forget(name);
    this.#positions.setNote(name, 'uid', pipeline.metadata.uid);
  }

  /** Discards the state of deleted pipelines. */
  keepOnly(names: ReadonlySet<string>): void {
    for (const name of [...this.#positions.notes.keys()]) if (!names.has(name)) this.#forget(name);
  }

  drops(pipeline: LogPipeline): DropTotal | undefined {
    return this.#get(nameOf(pipeline), 'drops');
  }

  addDrops(pipeline: LogPipeline, count: number, reason: string): DropTotal {
    const total = { events: (this.drops(pipeline)?.events ?? 0) + count, reason: reason.slice(0, maxReasonLength) };
    this.#positions.setNote(nameOf(pipeline), 'drops', total);
    return total;
  }

  /**
   * Whether the file matches a pattern that `setNodeFiles` has already recorded for the pipeline. A file that is first
   * found under such a pattern counts as newly created.
   */
  isNewFile(name: string, file: string): boolean {
    return (this.#get<string[]>(name, 'patterns') ?? []).some((pattern) => matchesPattern(pattern, file));
  }

  /** `named` is the pipeline's `nodeFiles`, and `files` are the files that they currently match. */
  setNodeFiles(name: string, named: readonly string[], files: ReadonlySet<string>): void {
    const patterns = named.filter(isPattern);
    this.#positions.setNote(name, 'patterns', patterns.length > 0 ? patterns : undefined);
    forgetNodeFiles(this.#positions, name, files);
  }

  #get<T>(name: string, note: string): T | undefined {
    return this.#positions.notes.get(name)?.get(note) as T | undefined;
  }

  #forget(name: string): void {
    forgetNodeFiles(this.#positions, name, new Set());
    for (const note of [...(this.#positions.notes.get(name)?.keys() ?? [])])
      this.#positions.setNote(name, note, undefined);
  }
}
