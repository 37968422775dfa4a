/**
 * Parses blocks of a container log in the CRI format:
 *
 *   2026-01-02T03:04:05.123456789Z stdout F the message
 *
 * A busy node logs 100,000 lines per second. A block is therefore converted to one Latin-1 string, whose offsets equal
 * the byte offsets, and lines are slices of it. Only lines with non-ASCII bytes are decoded separately.
 */
import { decodeText } from './decode-text.ts';

const lineFeed = 0x0a;
const partialTag = 0x50;
const zulu = 0x5a;
const point = 0x2e;
const zero = 0x30;
/** The length of `2026-01-02T03:04:05`. */
const secondsLength = 19;
const beyondAscii = /[\x80-\xff]/;
/** These match an incomplete UTF-8 sequence at the end or at the start of a line. */
const cutAtEnd = /(?:[\xc2-\xf4]|[\xe0-\xf4][\x80-\xbf]|[\xf0-\xf4][\x80-\xbf]{2})$/;
const cutAtStart = /^[\x80-\xbf]{1,3}/;

export type StreamName = 'stdout' | 'stderr' | '';

/** One object is reused for all lines, so callers must copy what they keep. */
export interface CriLine {
  /** The file offset of the line's first byte. */
  offset: number;
  /** The file offset after the line feed. */
  end: number;
  timeNs: bigint;
  /** Empty for a line that is not in the CRI format. */
  stream: StreamName;
  /** Whether the message continues in the next line of this stream. */
  partial: boolean;
  text: string;
  /**
   * The bytes, as Latin-1, of a UTF-8 character that the runtime split across lines. `text` has one character per such
   * byte.
   */
  cutStart?: string | undefined;
  cutEnd?: string | undefined;
}

/** Parses timestamps. It caches the last second, which most lines share with the previous line. */
export class TimeReader {
  #seconds = '';
  #zone = '';
  #baseNs = 0n;
  lastNs = 0n;

  /**
   * Parses the timestamp in `text` from `start` to `end`. Returns nanoseconds since 1970, or undefined if it is not a
   * timestamp.
   */
  read(text: string, start: number, end: number): bigint | undefined {
    let at = start + secondsLength;
    let nanoseconds = 0;
    if (text.charCodeAt(at) === point) {
      let unit = 100_000_000;
      for (at++; at < end; at++) {
        const digit = text.charCodeAt(at) - zero;
        if (digit < 0 || digit > 9) break;
        nanoseconds += digit * unit;
        unit = unit === 1 ? 0 : unit / 10;
      }
    }
    const isKnownZone = at === end - 1 && text.charCodeAt(at) === zulu ? this.#zone === 'Z' : false;
    if (!isKnownZone || !text.startsWith(this.#seconds, start)) {
      const zone = text.slice(at, end);
      const seconds = text.slice(start, start + secondsLength);
      const ms = end - start > secondsLength ? Date.parse(`${seconds}${zone}`) : Number.NaN;
      if (Number.isNaN(ms)) return undefined;
      this.#seconds = seconds;
      this.#zone = zone;
      this.#baseNs = BigInt(ms) * 1_000_000n;
    }
    this.lastNs = nanoseconds === 0 ? this.#baseNs : this.#baseNs + BigInt(nanoseconds);
    return this.lastNs;
  }
}

/** Returns the offset after the block's last complete line, or 0 if there is none. */
export function wholeLines(block: Buffer): number {
  return block.lastIndexOf(lineFeed) + 1;
}

/**
 * Calls `onLine` for each line in a block of complete lines; the last may lack its line feed. `offset` is the block's
 * position in the file.
 */
export function forEachLine(block: Buffer, offset: number, times: TimeReader, onLine: (line: CriLine) => void): void {
  const text = block.toString('latin1');
  const isAscii = !beyondAscii.test(text);
  const line: CriLine = { offset: 0, end: 0, timeNs: 0n, stream: '', partial: false, text: '' };
  const decode = (start: number, end: number): string => {
    const part = text.slice(start, end);
    return isAscii || !beyondAscii.test(part) ? part : decodeText(block.subarray(start, end));
  };
  for (let start = 0; start < text.length; ) {
    const feed = text.indexOf('\n', start);
    const end = feed < 0 ? text.length : feed;
    line.offset = offset + start;
    line.end = offset + (feed < 0 ? end : feed + 1);
    const space = text.indexOf(' ', start);
    const stream = streamAt(text, space + 1);
    const timeNs = stream === '' || space >= end ? undefined : times.read(text, start, space);
    if (timeNs === undefined) {
      line.stream = '';
      line.partial = false;
      // A line that is not in the CRI format gets the last timestamp that was parsed.
      line.timeNs = times.lastNs;
      line.text = decode(start, end);
    } else {
      const tag = space + 8;
      line.stream = stream;
      line.timeNs = timeNs;
      // Tags may be joined by colons; the first one is F or P.
      line.partial = text.charCodeAt(tag) === partialTag;
      const message = text.charCodeAt(tag + 1) === 0x20 ? tag + 2 : afterSpace(text, tag, end);
      line.text = message >= end ? '' : decode(message, end);
      if (!isAscii) {
        line.cutStart = cutAtStart.exec(text.slice(message, Math.min(message + 3, end)))?.[0];
        line.cutEnd = line.partial ? cutAtEnd.exec(text.slice(Math.max(message, end - 3), end))?.[0] : undefined;
      }
    }
    onLine(line);
    start = end + 1;
  }
}

function streamAt(text: string, at: number): StreamName {
  if (text.startsWith('stdout ', at)) return 'stdout';
  return text.startsWith('stderr ', at) ? 'stderr' : '';
}

function afterSpace(text: string, at: number, end: number): number {
  const space = text.indexOf(' ', at);
  return space < 0 || space >= end ? end : space + 1;
}
