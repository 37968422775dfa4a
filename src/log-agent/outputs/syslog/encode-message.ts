/**
 * Encodes events as syslog messages (RFC 5424):
 *
 *     <14>1 2026-12-23T04:26:40.123456Z worker-1 web web-x2x4z - [kubernetes@32473 id="…" namespace="shop"
 *     pod="…"][fields@32473 level="info"] text
 *
 * 32473 is the enterprise number that RFC 5612 reserves for examples. An event without text has its fields as JSON in
 * place of the text.
 */
import { splitText } from '../../events/split-text.ts';
import type { FieldValue, LogRecord, LogSource } from '../../record.ts';
import { asText, lineOf } from '../event/event-form.ts';
import { Timestamps } from '../event/timestamps.ts';
import { syslogSeverity } from './severity.ts';

const nothing = '-';
/** The lower bound for the size at which text is split, however long the header is. */
const minPieceBytes = 256;

export class MessageEncoder {
  readonly #facility: number;
  readonly #timestamps = new Timestamps();
  readonly #sources = new WeakMap<LogSource, { readonly names: string; readonly data: string }>();

  constructor(facility: number) {
    this.#facility = facility;
  }

  encode(record: LogRecord): string {
    const own = record.text === '' ? '' : element('fields', record.fields);
    return `${this.#header(record, record.id)}${own} ${lineOf(record)}`;
  }

  /** Returns one message, or several with the IDs `ID#0`, `ID#1`, … if one would exceed `maxBytes`. */
  encodeWithin(record: LogRecord, maxBytes: number): string[] {
    const whole = this.encode(record);
    if (Buffer.byteLength(whole) <= maxBytes) return [whole];
    const headerBytes = Buffer.byteLength(`${this.#header(record, `${record.id}#999999`)} `);
    const pieces = splitText(asText(record).text, Math.max(maxBytes - headerBytes, minPieceBytes));
    if (pieces.length === 0) return [whole];
    return pieces.map((piece, index) => `${this.#header(record, `${record.id}#${index}`)} ${piece}`);
  }

  #header({ source, fields, timeNs }: LogRecord, id: string): string {
    const { names, data } = this.#partsOf(source);
    const level = fields.level ?? fields.severity;
    const priority = this.#facility * 8 + syslogSeverity(typeof level === 'string' ? level : '');
    // RFC 5424 allows at most microsecond precision.
    const time = `${this.#timestamps.of(timeNs).slice(0, 26)}Z`;
    return `<${priority}>1 ${time} ${names} - [kubernetes@32473 id="${escaped(id)}"${data}]`;
  }

  #partsOf(source: LogSource): { readonly names: string; readonly data: string } {
    let parts = this.#sources.get(source);
    if (!parts) {
      const { kind, node, namespace, pod, podUid, container, tag, file } = source;
      const names = `${name(node, 255)} ${name(container ?? kind, 48)} ${name(pod, 128)}`;
      const known = { namespace, pod, pod_uid: podUid, container, tag, file };
      const data = Object.entries(known).flatMap(([key, value]) =>
        value === undefined ? [] : ` ${key}="${escaped(value)}"`,
      );
      parts = { names, data: data.join('') };
      this.#sources.set(source, parts);
    }
    return parts;
  }
}

/** Sanitizes a header field to printable ASCII without spaces. */
function name(text: string | undefined, longest: number): string {
  return text?.replace(/[^!-~]/g, '_').slice(0, longest) || nothing;
}

function element(id: string, fields: Readonly<Record<string, FieldValue>>): string {
  const entries = Object.entries(fields);
  if (entries.length === 0) return '';
  const all = entries.map(([key, value]) => {
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    return `${key.replace(/[^!-~]|[="\]]/g, '_').slice(0, 32) || '_'}="${escaped(text)}"`;
  });
  return `[${id}@32473 ${all.join(' ')}]`;
}

function escaped(value: string): string {
  return value.replace(/["\\\]]/g, '\\$&');
}
