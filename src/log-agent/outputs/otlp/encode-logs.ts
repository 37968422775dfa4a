/**
 * Encodes batches as `ExportLogsServiceRequest` (proto/opentelemetry) by hand, which is several times faster than
 * building message objects. Attribute names follow OpenTelemetry's semantic conventions. The part shared by a source's
 * events is encoded once.
 */
import { ProtoWriter } from '../../../lib/lean-grpc/index.ts';
import type { FieldValue, LogRecord, LogSource } from '../../record.ts';
import { severityOf } from './severity.ts';

const scope = 'trimast/log-agent';
/** The attributes that nearly every event has, encoded once. */
const streamAttributes = {
  stdout: encoded((writer) => writeAttribute(writer, 6, 'log.iostream', 'stdout')),
  stderr: encoded((writer) => writeAttribute(writer, 6, 'log.iostream', 'stderr')),
  '': new Uint8Array(),
} as const;
const idName = encoded((writer) => writer.text(1, 'log.record.uid'));
const hex16 = /^[\da-f]{16}$/i;
const hex32 = /^[\da-f]{32}$/i;

export class LogsEncoder {
  readonly #writer = new ProtoWriter();
  readonly #resources = new WeakMap<LogSource, Uint8Array>();

  encode(records: readonly LogRecord[], nowNs: bigint): Buffer {
    const bySource = new Map<LogSource, LogRecord[]>();
    for (const record of records) {
      const known = bySource.get(record.source);
      if (known) known.push(record);
      else bySource.set(record.source, [record]);
    }
    // Encode the resources before beginning the message, because they use the same writer.
    const resources = [...bySource.keys()].map((source) => this.#resourceOf(source));
    const writer = this.#writer.begin();
    let index = 0;
    for (const ofSource of bySource.values()) {
      const resourceLogs = writer.open(1);
      writer.bytes(1, resources[index++]!);
      const scopeLogs = writer.open(2);
      const named = writer.open(1);
      writer.text(1, scope);
      writer.close(named);
      for (const record of ofSource) writeRecord(writer, record, nowNs);
      writer.close(scopeLogs);
      writer.close(resourceLogs);
    }
    return Buffer.from(writer.finish());
  }

  #resourceOf(source: LogSource): Uint8Array {
    let resource = this.#resources.get(source);
    if (!resource) {
      const writer = this.#writer.begin();
      for (const [name, value] of Object.entries(resourceAttributes(source))) writeAttribute(writer, 1, name, value);
      resource = Uint8Array.from(writer.finish());
      this.#resources.set(source, resource);
    }
    return resource;
  }
}

function encoded(write: (writer: ProtoWriter) => void): Uint8Array {
  const writer = new ProtoWriter().begin();
  write(writer);
  return Uint8Array.from(writer.finish());
}

function resourceAttributes(source: LogSource): Record<string, string | number> {
  const { kind, node, namespace, pod, podUid, container, attempt, image, tag, file, labels, annotations } = source;
  const named = (prefix: string, values: Readonly<Record<string, string>>) =>
    Object.fromEntries(Object.entries(values).map(([name, value]) => [`${prefix}.${name}`, value]));
  return {
    'service.name': labels['app.kubernetes.io/name'] ?? labels.app ?? container ?? kind,
    'k8s.node.name': node,
    ...(namespace !== undefined && { 'k8s.namespace.name': namespace }),
    ...(pod !== undefined && { 'k8s.pod.name': pod }),
    ...(podUid !== undefined && { 'k8s.pod.uid': podUid }),
    ...(container !== undefined && { 'k8s.container.name': container }),
    ...(attempt !== undefined && { 'k8s.container.restart_count': attempt }),
    ...(image !== undefined && { 'container.image.name': image }),
    ...(tag !== undefined && { 'fluent.tag': tag }),
    ...(file !== undefined && { 'log.file.path': file }),
    ...named('k8s.pod.label', labels),
    ...named('k8s.pod.annotation', annotations),
  };
}

function writeRecord(writer: ProtoWriter, record: LogRecord, nowNs: bigint): void {
  const { timeNs, text, stream, id, fields } = record;
  const start = writer.open(2);
  writer.fixed64(1, timeNs);
  const level = fields.level ?? fields.severity;
  if (typeof level === 'string') {
    writer.number(2, severityOf(level));
    writer.text(3, level);
  }
  const bodyField = text === '' ? (typeof fields.message === 'string' ? 'message' : 'msg') : undefined;
  const body = bodyField === undefined ? text : fields[bodyField];
  if (body !== undefined) writeValue(writer, 5, body);
  writer.raw(streamAttributes[stream]);
  const idAttribute = writer.open(6);
  writer.raw(idName);
  writeValue(writer, 2, id);
  writer.close(idAttribute);
  for (const name in fields) if (name !== bodyField) writeAttribute(writer, 6, name, fields[name]!);
  // Lets the receiver correlate the line with its trace.
  const { trace_id: traceId, span_id: spanId } = fields;
  if (typeof traceId === 'string' && hex32.test(traceId)) writer.bytes(9, Buffer.from(traceId, 'hex'));
  if (typeof spanId === 'string' && hex16.test(spanId)) writer.bytes(10, Buffer.from(spanId, 'hex'));
  writer.fixed64(11, nowNs);
  writer.close(start);
}

function writeAttribute(writer: ProtoWriter, field: number, name: string, value: FieldValue): void {
  const start = writer.open(field);
  writer.text(1, name);
  writeValue(writer, 2, value);
  writer.close(start);
}

/** Writes the value as an AnyValue message. */
function writeValue(writer: ProtoWriter, field: number, value: FieldValue): void {
  const start = writer.open(field);
  if (typeof value === 'string') writer.explicitText(1, value);
  else if (typeof value === 'boolean') writer.explicitNumber(2, value ? 1 : 0);
  else if (typeof value === 'number') {
    if (Number.isSafeInteger(value)) writer.explicitNumber(3, value);
    else writer.double(4, value);
  } else if (Array.isArray(value)) {
    const list = writer.open(5);
    for (const one of value) writeValue(writer, 1, one);
    writer.close(list);
  } else if (value !== null) {
    const map = writer.open(6);
    for (const [name, one] of Object.entries(value)) writeAttribute(writer, 1, name, one);
    writer.close(map);
  }
  writer.close(start);
}
