/**
 * Keeps an event that an encoder cannot write from blocking its batch: the event is sent as plain text with the current
 * time instead.
 */
import { inspect } from 'node:util';
import type { LogRecord } from '../../record.ts';

const inspection = { depth: 32, maxArrayLength: null, maxStringLength: null, breakLength: Infinity, compact: true };

/** `encode` must have no side effects: after a failure it is called for each event, and then for the batch again. */
export function encodeSafely<T>(records: readonly LogRecord[], encode: (records: readonly LogRecord[]) => T): T {
  try {
    return encode(records);
  } catch {
    return encode(records.map((record) => encodableForm(record, encode)));
  }
}

function encodableForm(record: LogRecord, encode: (records: readonly LogRecord[]) => unknown): LogRecord {
  try {
    encode([record]);
    return record;
  } catch {
    const { text, fields } = record;
    const parts = [text, Object.keys(fields).length > 0 ? inspect(fields, inspection) : ''];
    const timeNs = BigInt(Date.now()) * 1_000_000n;
    return { ...record, timeNs, text: parts.filter((part) => part !== '').join(' '), fields: {} };
  }
}
