/**
 * Encodes batches as JSON for Loki's push API: one stream per label set, with `[time, line, metadata]` entries. With
 * gzip this is smaller than protobuf with snappy, and both steps run in native code. The line is the event's text, or
 * its fields as JSON if it has no text.
 */
import type { FieldValue, LogRecord, LogSource } from '../../record.ts';
import { idField, lineOf } from '../event/event-form.ts';
import { SourceTemplate } from '../event/template.ts';

interface SourcePart {
  /** JSON of the stream's labels. */
  readonly labels: string;
  /** The metadata shared by the source's events, as JSON object members. */
  readonly metadata: string;
  /** The reserved metadata names. An event's field with one of these names gets the prefix `field_`. */
  readonly taken: ReadonlySet<string>;
}

export class StreamsEncoder {
  readonly #labels: readonly (readonly [string, SourceTemplate])[];
  readonly #sources = new WeakMap<LogSource, SourcePart>();

  /** `labels` maps label names to templates. */
  constructor(labels: Readonly<Record<string, string>>) {
    this.#labels = Object.entries(labels).map(([name, template]) => [name, new SourceTemplate(template)]);
  }

  /** If `hasMetadata` is false, entries have only a time and a line. */
  encode(records: readonly LogRecord[], hasMetadata: boolean): Buffer {
    const streams = new Map<string, string>();
    for (const record of records) {
      const { labels, metadata, taken } = this.#partOf(record.source);
      const { text, fields, stream, id, timeNs } = record;
      const line = quoted(lineOf(record));
      let rest = '';
      if (hasMetadata) {
        const from = stream === '' ? '' : `,"stream":"${stream}"`;
        const own = text === '' ? '' : metadataOf(fields, taken);
        rest = `,{"${idField}":${JSON.stringify(id)}${from}${metadata}${own}}`;
      }
      const entry = `["${timeNs}",${line}${rest}]`;
      const before = streams.get(labels);
      streams.set(labels, before === undefined ? entry : `${before},${entry}`);
    }
    const all = Array.from(streams, ([labels, values]) => `{"stream":${labels},"values":[${values}]}`);
    return Buffer.from(`{"streams":[${all.join(',')}]}`);
  }

  #partOf(source: LogSource): SourcePart {
    let part = this.#sources.get(source);
    if (!part) {
      const labels = Object.fromEntries(this.#labels.map(([name, template]) => [name, template.of(source)]));
      const metadata = Object.entries(sourceMetadata(source)).filter(([name]) => !Object.hasOwn(labels, name));
      part = {
        labels: JSON.stringify(labels),
        metadata: metadataOf(Object.fromEntries(metadata)),
        taken: new Set([idField, 'stream', ...metadata.map(([name]) => validName(name))]),
      };
      this.#sources.set(source, part);
    }
    return part;
  }
}

function sourceMetadata(source: LogSource): Record<string, string> {
  const { kind, node, namespace, pod, podUid, container, image, tag, file, labels, annotations } = source;
  const named = (prefix: string, values: Readonly<Record<string, string>>) =>
    Object.fromEntries(Object.entries(values).map(([name, value]) => [`${prefix}_${name}`, value]));
  return {
    ...(kind !== 'container' && { source: kind }),
    node,
    ...(namespace !== undefined && { namespace }),
    ...(pod !== undefined && { pod }),
    ...(podUid !== undefined && { pod_uid: podUid }),
    ...(container !== undefined && { container }),
    ...(image !== undefined && { image }),
    ...(tag !== undefined && { tag }),
    ...(file !== undefined && { filename: file }),
    ...named('label', labels),
    ...named('annotation', annotations),
  };
}

/** Encodes fields as structured metadata, whose values must be strings. */
function metadataOf(fields: Readonly<Record<string, FieldValue>>, taken?: ReadonlySet<string>): string {
  let all = '';
  let used: Set<string> | undefined;
  for (const field in fields) {
    const value = fields[field]!;
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    let name = validName(field);
    used ??= new Set();
    if (taken?.has(name)) name = `field_${name}`;
    // Keep names unique: `a.b` and `a_b` sanitize to the same name.
    const wanted = name;
    while (used.has(name)) name = name === wanted ? `${wanted}_${used.size}` : `${name}_`;
    used.add(name);
    all += `,"${name}":${quoted(text)}`;
  }
  return all;
}

/** Replaces lone surrogates, because Loki's JSON parser rejects their escapes and would refuse the whole batch. */
function quoted(text: string): string {
  return JSON.stringify(text.toWellFormed());
}

/** Sanitizes a name to letters, digits and underscores. */
function validName(name: string): string {
  return name.replace(/[^a-zA-Z0-9_]/g, '_').replace(/^(?=\d|$)/, '_');
}
