/**
 * Lines of a container log in the CRI format:
 *
 *   2026-01-02T03:04:05.123456789Z stdout F the message
 *
 * The tag is F for a full line (or the last part of one) and P for a part: the runtime splits at 16 KiB, and at output
 * without a line feed.
 */

/** A longer line cannot be a CRI line. It is passed on in chunks of about this size. */
export const maxLogLineBytes = 256 * 1024;

const space = 0x20;
const lineFeed = 0x0a;
const partialTag = 0x50;
const streams = { stdout: Buffer.from('stdout'), stderr: Buffer.from('stderr') };

export interface LogLine {
  /** RFC 3339 with nanoseconds, as written. */
  readonly timestamp: string;
  readonly stream: string;
  readonly partial: boolean;
  /** The text of the line, without the final line feed. */
  readonly message: Buffer;
}

/** Parses one line without its line feed; undefined when it is not in the CRI format. */
export function parseLogLine(line: Buffer): LogLine | undefined {
  const afterTimestamp = line.indexOf(space);
  if (afterTimestamp <= 0) return undefined;
  const afterStream = line.indexOf(space, afterTimestamp + 1);
  if (afterStream < 0) return undefined;
  const afterTag = line.indexOf(space, afterStream + 1);
  const stream = line.toString('latin1', afterTimestamp + 1, afterStream);
  if (stream !== 'stdout' && stream !== 'stderr') return undefined;
  return {
    timestamp: line.toString('latin1', 0, afterTimestamp),
    stream,
    // Tags may be joined by colons; the first one is F or P.
    partial: line[afterStream + 1] === partialTag,
    message: afterTag < 0 ? Buffer.alloc(0) : line.subarray(afterTag + 1),
  };
}

export interface LogFormat {
  readonly timestamps: boolean;
  /** Lines before this time, in Unix milliseconds, are omitted. */
  readonly sinceMs: number | undefined;
}

/**
 * Converts a log file to the output of `kubectl logs`, joining partial lines. It produces one buffer per input block: a
 * busy log has hundreds of thousands of lines per second, and a buffer per line would cost ten times as much.
 */
export class LogFormatter {
  readonly #timestamps: boolean;
  /** Cleared at the first line that is recent enough, because all following lines are newer. */
  #sinceMs: number | undefined;
  /** The beginning of a line whose end has not been seen. */
  #pending: Buffer = Buffer.alloc(0);
  /** Whether the last line written was partial, so that the next one continues it. */
  #insideLine = false;

  constructor({ timestamps, sinceMs }: LogFormat) {
    this.#timestamps = timestamps;
    this.#sinceMs = sinceMs;
  }

  /** Formats the next bytes of the file. Bytes after the last line feed are buffered. */
  push(chunk: Buffer): Buffer {
    const input = this.#pending.length === 0 ? chunk : Buffer.concat([this.#pending, chunk]);
    // A line's output is never longer than its input, except that a split line gets one extra line feed.
    const output = Buffer.allocUnsafe(input.length + 1);
    let written = 0;
    let start = 0;
    for (let end = lineFeedIn(input, 0); end >= 0; end = lineFeedIn(input, start)) {
      written = this.#write(input, start, end, output, written);
      start = end + 1;
    }
    if (input.length - start > maxLogLineBytes) {
      written = this.#write(input, start, input.length, output, written);
      start = input.length;
    }
    this.#pending = input.subarray(start);
    return output.subarray(0, written);
  }

  /** Discards a buffered unfinished line, before the next file is read. */
  startFile(): void {
    this.#pending = Buffer.alloc(0);
  }

  /**
   * Writes one line, unless it is older than `sinceMs`, and returns the next output offset. A line that is not in the
   * CRI format is copied unchanged.
   */
  #write(input: Buffer, start: number, end: number, output: Buffer, at: number): number {
    const afterTimestamp = spaceIn(input, start, end);
    const afterStream = spaceIn(input, afterTimestamp + 1, end);
    if (afterTimestamp === start || !isStream(input, afterTimestamp + 1, afterStream)) {
      return endLine(output, copy(input, start, end, output, at));
    }
    if (this.#sinceMs !== undefined) {
      if (Date.parse(input.toString('latin1', start, afterTimestamp)) < this.#sinceMs) return at;
      this.#sinceMs = undefined;
    }
    let next = at;
    if (this.#timestamps && !this.#insideLine) next = copy(input, start, afterTimestamp + 1, output, next);
    next = copy(input, Math.min(end, spaceIn(input, afterStream + 1, end) + 1), end, output, next);
    // Tags may be joined by colons; the first one is F or P.
    this.#insideLine = input[afterStream + 1] === partialTag;
    return this.#insideLine ? next : endLine(output, next);
  }
}

/** Returns the index of the first space, or `end`. */
function spaceIn(input: Buffer, start: number, end: number): number {
  let at = start;
  while (at < end && input[at] !== space) at++;
  return Math.min(at, end);
}

/** Whether the bytes are `stdout` or `stderr`, followed by a space. */
function isStream(input: Buffer, start: number, end: number): boolean {
  if (end - start !== streams.stdout.length || input[end] !== space) return false;
  const name = input[start + 3] === streams.stdout[3] ? streams.stdout : streams.stderr;
  for (let i = 0; i < name.length; i++) if (input[start + i] !== name[i]) return false;
  return true;
}

function endLine(output: Buffer, at: number): number {
  output[at] = lineFeed;
  return at + 1;
}

/** Up to this many bytes, a JavaScript loop is faster than a call into native code. */
const shortBytes = 192;

/** Returns the index of the next line feed, or -1. */
function lineFeedIn(input: Buffer, start: number): number {
  const near = Math.min(input.length, start + shortBytes);
  for (let at = start; at < near; at++) if (input[at] === lineFeed) return at;
  return input.indexOf(lineFeed, near);
}

/** Copies the bytes, and returns the next output offset. */
function copy(input: Buffer, start: number, end: number, output: Buffer, at: number): number {
  if (end - start > shortBytes) return at + input.copy(output, at, start, end);
  let next = at;
  for (let from = start; from < end; from++) output[next++] = input[from]!;
  return next;
}
