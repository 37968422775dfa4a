/**
 * The object form of an event for receivers that have no schema of their own. The event's own fields sit beside
 * standard ones such as `message`, `stream`, `log_record_uid` and `kubernetes` (which uses the names of the Fluentd and
 * Fluent Bit Kubernetes filters). Pure.
 */
import type { FieldValue, LogRecord, LogSource } from '../../record.ts';

export type Fields = Readonly<Record<string, FieldValue>>;

/**
 * The field with the event's ID, which lets a receiver detect duplicates (`log.record.uid` in OpenTelemetry's
 * conventions).
 */
export const idField = 'log_record_uid';
const timeField = '@timestamp';
const sourceField = 'log_source';
const tagField = 'log_tag';
const fileField = 'log_file';
const reservedNames = new Set(['stream', 'kubernetes', timeField, idField, sourceField]);

/** Returns the fields shared by all events of a source. */
export function sourceForm(source: LogSource): Fields {
  const { kind, node, namespace, pod, podUid, container, image, tag, file, labels, annotations } = source;
  const kubernetes = {
    host: node,
    ...(namespace && { namespace_name: namespace }),
    ...(pod && { pod_name: pod }),
    ...(podUid && { pod_id: podUid }),
    ...(container && { container_name: container }),
    ...(image && { container_image: image }),
    ...(Object.keys(labels).length > 0 && { labels }),
    ...(Object.keys(annotations).length > 0 && { annotations }),
  };
  return {
    ...(kind !== 'container' && { [sourceField]: kind }),
    ...(tag !== undefined && { [tagField]: tag }),
    ...(file !== undefined && { [fileField]: file }),
    kubernetes,
  };
}

/** Returns the event's own fields. A field with a reserved name is renamed to `field_NAME`. */
export function ownFields(record: LogRecord): Fields {
  const { fields } = record;
  let hasConflict = false;
  for (const name in fields) hasConflict ||= isTaken(name, record);
  if (!hasConflict) return fields;
  const freeName = (name: string): string => {
    const renamed = `field_${name}`;
    return Object.hasOwn(fields, renamed) ? freeName(renamed) : renamed;
  };
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [isTaken(name, record) ? freeName(name) : name, value]),
  );
}

function isTaken(name: string, { text, source }: LogRecord): boolean {
  if (name === 'message') return text !== '';
  if (name === tagField) return source.tag !== undefined;
  if (name === fileField) return source.file !== undefined;
  return reservedNames.has(name);
}

/** Returns the event's text, or its fields as JSON if it has fields but no text. */
export function lineOf({ text, fields }: LogRecord): string {
  return text === '' && Object.keys(fields).length > 0 ? JSON.stringify(fields) : text;
}

/** Returns the event with its fields appended to the text as JSON. */
export function asText(record: LogRecord): LogRecord {
  const { text, fields } = record;
  if (Object.keys(fields).length === 0) return record;
  return { ...record, text: `${text}${text && ' '}${JSON.stringify(fields)}`, fields: {} };
}
