/** Events in the lines of a spool: a line is what the runtime would write of a container that prints each event as JSON. Pure. */
import { type LogPipeline, logSystemNamespace } from '../../api/log-pipelines/types.ts';
import { selectorMatches } from '../../api/meta/label-selector.ts';
import { maxEventLength } from '../events/event-joiner.ts';
import { eventFormat } from '../events/parse-event.ts';
import { splitText } from '../events/split-text.ts';
import { contentReader, type Transform } from '../events/transform.ts';
import { asText, lineOf } from '../outputs/event/event-form.ts';
import type { LogRecord, LogSource } from '../record.ts';

/** What the runtime splits, too; a reader joins the parts. */
const maxPartLength = 16 * 1024;
const maxSources = 10_000;
/** In UTF-16 units. A larger event loses its end. */
const maxRecordLength = 8 * 1024 * 1024;
const keptLength = 1024 * 1024;
/** What a reader of the spool has to join. */
export const maxSpooledBytes = 4 * maxRecordLength;

/** `writtenAt`: RFC 3339. */
export function spoolLines({ timeNs, ...record }: LogRecord, writtenAt: string): string {
  const head = { timeNs: String(timeNs), ...record };
  let text = JSON.stringify(head);
  if (text.length > maxRecordLength) {
    const start = (record.text || JSON.stringify(record.fields)).slice(0, keptLength);
    text = JSON.stringify({ ...head, text: start, fields: {} });
  }
  let lines = '';
  for (let at = 0; at < text.length; ) {
    // Not between the halves of a surrogate pair.
    const end = at + maxPartLength + ((text.codePointAt(at + maxPartLength - 1) ?? 0) > 0xffff ? 1 : 0);
    lines += `${writtenAt} stdout ${end >= text.length ? 'F' : 'P'} ${text.slice(at, end)}\n`;
    at = end;
  }
  return lines;
}

/** A record that receivers would refuse for its size becomes several of text, with the ids `ID#0`, `ID#1`, … */
export function splitRecord(record: LogRecord): LogRecord[] {
  if (Buffer.byteLength(lineOf(record)) <= maxEventLength) return [record];
  const pieces = splitText(asText(record).text, maxEventLength);
  return pieces.map((text, index) => ({ ...record, id: `${record.id}#${index}`, text, fields: {} }));
}

/** What a pipeline sends of them. @throws Error when a pattern cannot be read */
export function spooledTransform({ metadata, spec }: LogPipeline): Transform {
  const contentOf = contentReader(spec, eventFormat(spec.parse).parse);
  const sources = new Map<string, LogSource>();
  /** All events of a source share one object. */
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

/** A pipeline of a namespace sees what is of that namespace; one of the system's may choose namespaces. */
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

/** Undefined: it was cut off when its writer was killed. Nobody has been told that it is safe, so it came again. */
function readRecord(text: string): LogRecord | undefined {
  try {
    const { timeNs, ...record } = JSON.parse(text) as Omit<LogRecord, 'timeNs'> & { timeNs: string };
    return { ...record, timeNs: BigInt(timeNs) };
  } catch {
    return undefined;
  }
}
