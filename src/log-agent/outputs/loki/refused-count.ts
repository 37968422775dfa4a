/**
 * Determines how many events Loki refused in a push that returned 400; Loki accepts the others. Ingesters report a
 * count per stream, and distributors report the oldest accepted time or the maximum line size. For other errors, all
 * events may have been refused. Pure.
 */
import type { LogRecord } from '../../record.ts';
import { lineOf } from '../event/event-form.ts';

/** Whether the body of a 400 response is a Loki error about entries, their streams or their encoding. */
export function isAboutEvents(said: string): boolean {
  return /total ignored|entry with timestamp|max entry size|stream:? '?\{|parsing labels|label (pair|name)|loghttp\./i.test(
    said,
  );
}

/**
 * Like `knownRefusedCount`, but counts all events if the response does not give the count. The output does not call
 * this; it is kept because an earlier release exported it.
 */
export function refusedCount(said: string, records: readonly LogRecord[]): number {
  return knownRefusedCount(said, records) ?? records.length;
}

/** Returns undefined if the count cannot be derived from the response. */
export function knownRefusedCount(said: string, records: readonly LogRecord[]): number | undefined {
  let counted = 0;
  for (const [, count] of said.matchAll(/total ignored: (\d+) out of/g)) counted += Number(count);
  if (counted > 0) return Math.min(counted, records.length);
  const oldest = Date.parse(/oldest acceptable timestamp is: (\S+)/.exec(said)?.[1] ?? '');
  const longest = Number(/max entry size '?(\d+)'? bytes exceeded/i.exec(said)?.[1] ?? Number.NaN);
  const isRefused = (record: LogRecord) =>
    Number(record.timeNs / 1_000_000n) < oldest || Buffer.byteLength(lineOf(record)) > longest;
  return records.filter(isRefused).length || undefined;
}
