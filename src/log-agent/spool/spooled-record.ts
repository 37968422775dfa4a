/** The line format of a spool: the CRI log format, with each event as JSON. Pure. */
import { type LogPipeline, logSystemNamespace } from '../../api/log-pipelines/types.ts';
import { selectorMatches } from '../../api/meta/label-selector.ts';
import { maxEventLength } from '../events/event-joiner.ts';
import { formatOf } from '../events/parse-event.ts';
import { splitText } from '../events/split-text.ts';
import { contentReader, type Transform } from '../events/transform.ts';
import { asText, lineOf } from '../outputs/event/event-form.ts';
import type { LogRecord, LogSource } from '../record.ts';

/**
 * Long lines are split into parts of about this many UTF-16 code units, as the runtime splits at 16 KiB. The reader
 * joins the parts.
 */
const maxPartLength = 16 * 1024;
const maxSources = 10_000;
/**
 * The maximum length of an event's JSON, in UTF-16 code units. A longer event loses its fields, and keeps only the
 * first `keptLength` units of its text or, without text, of the fields' JSON.
 */
const maxRecordLength = 8 * 1024 * 1024;
const keptLength = 1024 * 1024;
/** The maximum size in bytes of an event that a spool reader must join. */
export const maxSpooledBytes = 4 * maxRecordLength;

/** Encodes a record as spool lines. `writtenAt` is an RFC 3339 time. */
export function spoolLines({ timeNs, ...record }: LogRecord, writtenAt: string): string {
  const head = { timeNs: String(timeNs), ...record };
  let text = JSON.stringify(head);
  if (text.length > maxRecordLength) {
    const start = (record.text || JSON.stringify(record.fields)).slice(0, keptLength);
    text = JSON.stringify({ ...head, text: start, fields: {} });
  }
  let lines = '';
  for (let at = 0; at < text.length; ) {
    // Do not split a surrogate pair.
    const end = at + maxPartLength + ((text.codePointAt(at + maxPartLength - 1) ?? 0) > 0xffff ? 1 : 0);
    lines += `${writtenAt} stdout ${end >= text.length ? 'F' : 'P'} ${text.slice(at, end)}\n`;
    at = end;
  }
  return lines;
}

/** Splits a record that is too large for receivers into text records with the IDs `ID#0`, `ID#1`, … */
export function splitRecord(record: LogRecord): LogRecord[] {
  if (Buffer.byteLength(lineOf(record)) <= maxEventLength) return [record];
  const pieces = splitText(asText(record).text, maxEventLength);
  return pieces.map((text, index) => ({ ...record, id: `${record.id}#${index}`, text, fields: {} }));
}

/**
 * Returns the transform that a pipeline applies to spooled events.
 *
 * @throws Error for an invalid pattern
 */
export function spooledTransform({ metadata, spec }: LogPipeline): Transform {
  const contentOf = contentReader(spec, formatOf(spec.parse).parse);
  const sources = new Map<string, LogSource>();
  /** Lets the events of a source share one object, so that outputs can cache its encoded form. */
  const shared = (source: LogSource): LogSource => {
    const key = JSON.stringify(source);
    const known = sources.get(key);
    if (known) return known;
    if (sources.size >= maxSources) sources.clear();
    sources.set(key, source);
    return source;
  };
  return (event) => {
    const record = readRecord(event.text);
    if (!record) return undefined;
    const { id, timeNs, stream, text: written, fields: own } = record;
    const source = shared(record.source);
    if (!isVisible(metadata.namespace, spec.pods, source)) return undefined;
    const content = contentOf(written, own);
    return content && { source, id, timeNs, stream, text: content.text, fields: content.fields };
  };
}

/** A namespace's pipeline sees only that namespace's events. A system pipeline may filter by namespace and labels. */
function isVisible(
  own: string | undefined,
  pods: LogPipeline['spec']['pods'],
  { namespace, labels }: LogSource,
): boolean {
  if (own !== logSystemNamespace) return namespace === own;
  const { namespaces, excludedNamespaces = [], selector } = pods ?? {};
  if (namespace === undefined) return true;
  if (excludedNamespaces.includes(namespace) || (namespaces && !namespaces.includes(namespace))) return false;
  return selector === undefined || Object.keys(labels).length === 0 || selectorMatches(selector, labels);
}

/**
 * Returns undefined for a line that cannot be parsed, such as one truncated by a failed write. Such a record was never
 * confirmed as stored, so its sender can send it again.
 */
function readRecord(text: string): LogRecord | undefined {
  try {
    const { timeNs, ...record } = JSON.parse(text) as Omit<LogRecord, 'timeNs'> & { timeNs: string };
    return { ...record, timeNs: BigInt(timeNs) };
  } catch {
    return undefined;
  }
}
