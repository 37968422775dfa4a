/**
 * An event as one flat object, which is what all receivers without a form of their own get: `message`, `stream`, `log_record_uid`, `kubernetes` with
 * the names that Fluentd's and Fluent Bit's Kubernetes filters use, and the event's own fields beside them. Pure.
 */
import type { FieldValue, LogRecord, LogSource } from '../../record.ts';

export type Fields = Readonly<Record<string, FieldValue>>;

/** The id of the event, by which a receiver knows doubles (`log.record.uid` in OpenTelemetry's conventions). */
export const idField = 'log_record_uid';
const timeField = '@timestamp';
const sourceField = 'log_source';

/** What all events of a source have in common. */
export function sourceForm(source: LogSource): Fields {
  const { kind, node, namespace, pod, podUid, container, image, labels, annotations } = source;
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
  return { ...(kind !== 'container' && { [sourceField]: kind }), kubernetes };
}

/** The event's own fields; one whose name is taken is called `field_NAME`. */
export function ownFields({ fields, text }: LogRecord): Fields {
  const isTaken =
    Object.hasOwn(fields, 'stream') ||
    Object.hasOwn(fields, 'kubernetes') ||
    Object.hasOwn(fields, timeField) ||
    Object.hasOwn(fields, idField) ||
    Object.hasOwn(fields, sourceField) ||
    (text !== '' && Object.hasOwn(fields, 'message'));
  if (!isTaken) return fields;
  const taken = ['stream', 'kubernetes', timeField, idField, sourceField, ...(text === '' ? [] : ['message'])];
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [taken.includes(name) ? `field_${name}` : name, value]),
  );
}

/** The same event without fields: they follow its text as JSON. */
export function asText(record: LogRecord): LogRecord {
  const { text, fields } = record;
  if (Object.keys(fields).length === 0) return record;
  return { ...record, text: `${text}${text && ' '}${JSON.stringify(fields)}`, fields: {} };
}
