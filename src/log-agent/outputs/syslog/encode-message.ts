/**
 * Events as syslog messages (RFC 5424):
 *
 *     <14>1 2026-12-23T04:26:40.123456Z worker-1 web web-x2x4z - [kubernetes@32473 id="…" namespace="shop" pod="…"][fields@32473 level="info"] text
 *
 * 32473 is the number that RFC 5612 leaves to whoever has none of his own. An event without text has its fields as JSON there instead.
 */
import type { FieldValue, LogRecord, LogSource } from '../../record.ts';
import { asText } from '../event/event-form.ts';
import { Timestamps } from '../event/timestamps.ts';
import { syslogSeverity } from './severity.ts';

const nothing = '-';
/** Left for all that precedes the text. */
const maxHeaderBytes = 8_192;

export class MessageEncoder {
  readonly #facility: number;
  readonly #timestamps = new Timestamps();
  readonly #sources = new WeakMap<LogSource, { readonly names: string; readonly data: string }>();

  constructor(facility: number) {
    this.#facility = facility;
  }

  encode({ source, fields, text, timeNs, id }: LogRecord): string {
    const { names, data } = this.#partsOf(source);
    const level = fields.level ?? fields.severity;
    const priority = this.#facility * 8 + syslogSeverity(typeof level === 'string' ? level : '');
    // Microseconds are the most that it takes.
    const time = `${this.#timestamps.of(timeNs).slice(0, 26)}Z`;
    const own = text === '' ? '' : element('fields', fields);
    const message = text === '' ? JSON.stringify(fields) : text;
    return `<${priority}>1 ${time} ${names} - [kubernetes@32473 id="${escaped(id)}"${data}]${own} ${message}`;
  }

  /** One message, or several with the ids `ID#0`, `ID#1`, … if one would be longer than `maxBytes`. */
  encodeWithin(record: LogRecord, maxBytes: number): string[] {
    const whole = this.encode(record);
    if (Buffer.byteLength(whole) <= maxBytes) return [whole];
    const bytes = Buffer.from(asText(record).text);
    const messages: string[] = [];
    for (let start = 0; start < bytes.length; ) {
      let end = start + maxBytes - maxHeaderBytes;
      // Not within a character.
      while (((bytes[end] ?? 0) & 0xc0) === 0x80) end--;
      const text = bytes.toString('utf8', start, end);
      messages.push(this.encode({ ...record, id: `${record.id}#${messages.length}`, text, fields: {} }));
      start = end;
    }
    return messages;
  }

  #partsOf(source: LogSource): { readonly names: string; readonly data: string } {
    let parts = this.#sources.get(source);
    if (!parts) {
      const { kind, node, namespace, pod, podUid, container } = source;
      const names = `${name(node, 255)} ${name(container ?? kind, 48)} ${name(pod, 128)}`;
      const known = { namespace, pod, pod_uid: podUid, container };
      const data = Object.entries(known).flatMap(([key, value]) =>
        value === undefined ? [] : ` ${key}="${escaped(value)}"`,
      );
      parts = { names, data: data.join('') };
      this.#sources.set(source, parts);
    }
    return parts;
  }
}

/** Printable ASCII without spaces. */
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
