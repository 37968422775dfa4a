/**
 * Parses lines that are not in the CRI format, such as those of node log files and the API server's audit log. Pure.
 */
import type { CriLine } from './cri-lines.ts';
import { decodeText } from './decode-text.ts';

const timeAtStart = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d| [+-][01]\d:?[034][05]\b)?/;
/** The time field of Trimast's own logs and of audit events. */
const timeField = /"(?:time|stageTimestamp)":"?([^",}]+)/;
const nsPerMs = 1_000_000n;
/**
 * A timestamp further from the current time than these bounds is ignored, because it is probably a duration or was
 * misread. Loki refuses lines older than a week.
 */
const maxBehindMs = 6 * 24 * 3_600_000;
const maxAheadMs = 24 * 3_600_000;

/**
 * Calls `onLine` for each non-empty line in a block of complete lines; the last may lack its line feed. Lines without a
 * plausible timestamp get `nowNs`.
 */
export function forEachPlainLine(block: Buffer, offset: number, nowNs: bigint, onLine: (line: CriLine) => void): void {
  for (let start = 0; start < block.length; ) {
    const feed = block.indexOf(0x0a, start);
    const end = feed < 0 ? block.length : feed;
    const text = decodeText(block.subarray(start, end)).replace(/\r$/, '');
    const timeNs = timeOf(text, Number(nowNs / nsPerMs)) ?? nowNs;
    const next = feed < 0 ? end : feed + 1;
    if (text !== '') onLine({ offset: offset + start, end: offset + next, timeNs, stream: '', partial: false, text });
    start = next;
  }
}

function timeOf(text: string, nowMs: number): bigint | undefined {
  const found = timeAtStart.exec(text)?.[0] ?? (text.startsWith('{') ? timeField.exec(text)?.[1] : undefined);
  if (found === undefined) return undefined;
  // Unix time may be in seconds, milliseconds, microseconds or nanoseconds; at most one of them is plausible.
  const candidates = /^\d+(\.\d+)?$/.test(found)
    ? [1e3, 1, 1e-3, 1e-6].map((factor) => Math.round(Number(found) * factor))
    : [Date.parse(found.replace(',', '.').replace(/ (?=[+-]\d)/, ''))];
  const ms = candidates.find((one) => one >= nowMs - maxBehindMs && one <= nowMs + maxAheadMs);
  return ms === undefined ? undefined : BigInt(ms) * nsPerMs;
}
