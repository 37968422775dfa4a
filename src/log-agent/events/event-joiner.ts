/**
 * Joins lines into events, separately for each stream: the parts of a line that the runtime has split, and multi-line
 * messages. It tracks where unfinished events begin, so that the saved read position never moves past an unsent line.
 * No I/O.
 */
import type { CriLine, StreamName } from './cri-lines.ts';
import { decodeText } from './decode-text.ts';
import type { LineRule } from './stack-traces.ts';

/**
 * An event is emitted once it exceeds this many log bytes, and the rest starts a new event. Even after a final 16 KiB
 * part has been added, the event stays within Loki's limit of 256 KiB.
 */
export const maxEventLength = 239 * 1024;
export const maxEventLines = 1_000;

export interface JoinedEvent {
  /** The file that contains the event's first line. */
  readonly file: string;
  readonly offset: number;
  readonly timeNs: bigint;
  readonly stream: StreamName;
  readonly text: string;
}

interface Unfinished {
  readonly event: { file: string; offset: number; timeNs: bigint; stream: StreamName };
  text: string;
  length: number;
  lineCount: number;
  partial: boolean;
  cutEnd: string | undefined;
  state: number;
  /** For each file, the offset of the event's first line in it. */
  readonly from: Map<string, number>;
}

export class EventJoiner {
  readonly #rule: LineRule | undefined;
  readonly #onEvent: (event: JoinedEvent) => void;
  readonly #unfinished: Partial<Record<StreamName, Unfinished | undefined>> = {};
  readonly #maxLength: number;

  constructor(rule: LineRule | undefined, onEvent: (event: JoinedEvent) => void, maxLength = maxEventLength) {
    this.#maxLength = maxLength;
    this.#rule = rule;
    this.#onEvent = onEvent;
  }

  /** `file` identifies the file that contains the line. */
  push(file: string, line: CriLine): void {
    const { stream, offset, timeNs, text, partial } = line;
    const before = this.#unfinished[stream];
    const rule = this.#rule;
    if (!before && !rule && !partial) {
      this.#onEvent({ file, offset, timeNs, stream, text });
      return;
    }
    if (before?.partial) {
      before.text = joinPieces(before, line);
      before.partial = partial;
      before.cutEnd = line.cutEnd;
      this.#added(before, file, line);
      // Classifies the line again once it is complete, because the rule has seen only its first part.
      if (!partial && rule) before.state = Math.abs(rule(lastLine(before.text), before.state));
      // `#added` has already emitted the event if it was too long.
      if (!partial && !rule && this.#unfinished[stream]) this.#finish(stream);
      return;
    }
    const state = rule ? rule(text, before?.state ?? 0) : 0;
    if (before && state > 0) {
      before.text += `\n${text}`;
      before.state = state;
      before.partial = partial;
      before.cutEnd = line.cutEnd;
      this.#added(before, file, line);
      return;
    }
    if (before) this.#finish(stream);
    this.#unfinished[stream] = {
      event: { file, offset, timeNs, stream },
      text,
      length: line.end - offset,
      lineCount: 1,
      partial,
      cutEnd: line.cutEnd,
      state: Math.abs(state),
      from: new Map([[file, offset]]),
    };
  }

  /** Returns the offset at which the stream's unfinished event begins in this file, or undefined if there is none. */
  unfinishedFrom(file: string, stream: StreamName): number | undefined {
    return this.#unfinished[stream]?.from.get(file);
  }

  get hasUnfinished(): boolean {
    return Object.values(this.#unfinished).some(Boolean);
  }

  /** Emits the unfinished events. An event that ends in a partial line is emitted only if `hasEnded` is set. */
  flush(hasEnded: boolean): void {
    for (const [stream, event] of Object.entries(this.#unfinished))
      if (event && (hasEnded || !event.partial)) this.#finish(stream as StreamName);
  }

  /** Discards unfinished events, which the caller will read again. */
  reset(): void {
    for (const stream of Object.keys(this.#unfinished)) this.#unfinished[stream as StreamName] = undefined;
  }

  #added(event: Unfinished, file: string, { stream, offset, end }: CriLine): void {
    if (!event.from.has(file)) event.from.set(file, offset);
    event.lineCount++;
    event.length += end - offset;
    if (event.length > this.#maxLength || event.lineCount > maxEventLines) this.#finish(stream);
  }

  #finish(stream: StreamName): void {
    const { event, text } = this.#unfinished[stream]!;
    this.#unfinished[stream] = undefined;
    this.#onEvent({ ...event, text });
  }
}

function joinPieces({ text, cutEnd }: Pick<Unfinished, 'text' | 'cutEnd'>, next: CriLine): string {
  if (!cutEnd || !next.cutStart) return text + next.text;
  const character = decodeText(Buffer.from(cutEnd + next.cutStart, 'latin1'));
  return text.slice(0, -cutEnd.length) + character + next.text.slice(next.cutStart.length);
}

function lastLine(text: string): string {
  return text.slice(text.lastIndexOf('\n') + 1);
}
