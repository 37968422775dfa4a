/**
 * Converts entries received from other agents to records. It recognizes the main fields of
 * `outputs/event/event-form.ts`, and those that Fluent Bit and Fluentd send. Pure.
 */
import type { MsgpackMap, MsgpackValue } from '../../lib/msgpack/index.ts';
import { decodeText } from '../events/decode-text.ts';
import type { FieldValue, LogRecord, LogSource } from '../record.ts';
import { type ForwardEntry, isMap } from './read-forward-message.ts';

const nodeKinds = ['journal', 'file', 'audit', 'event'] as const;
/** The entries of `kubernetes` that a {@link LogSource} holds. */
const sourceNames = new Set([
  ...['host', 'namespace_name', 'pod_name', 'pod_id'],
  ...['container_name', 'container_image', 'labels', 'annotations'],
]);

/** Converts the entries of one message. Events of the same source share one source object. */
export class EntryRecords {
  readonly #tag: string;
  readonly #node: string;
  readonly #sources = new Map<string, LogSource>();

  /** `node` is the default for events that name no host. */
  constructor(tag: string, node: string) {
    this.#tag = tag;
    this.#node = node;
  }

  /** `id` and `nowNs` are the defaults for entries without an ID or a time. */
  of({ timeNs, fields }: ForwardEntry, id: string, nowNs: bigint): LogRecord {
    const { kubernetes, log_source: kind, log_record_uid: uid, stream: named } = fields;
    // Fluent Bit puts the text in `log`. If `message` is also present, `log` is an ordinary field.
    const textName = fields.message === undefined ? 'log' : 'message';
    const written = fields[textName];
    const text = Buffer.isBuffer(written) ? decodeText(written) : written;
    const stream = named === 'stdout' || named === 'stderr' ? named : '';
    const source = this.#sourceOf(isMap(kubernetes) ? kubernetes : {}, kind);
    // Remove the entries that have become properties of the record or its source. The rest stay fields.
    const own = fieldsOf(fields);
    if (typeof text === 'string') delete own[textName];
    if (stream !== '') delete own.stream;
    if (typeof uid === 'string') delete own.log_record_uid;
    if (kind === source.kind) delete own.log_source;
    if (isMap(kubernetes)) {
      const others = Object.entries(kubernetes).filter(([name]) => !sourceNames.has(name));
      if (others.length > 0) own.kubernetes = fieldsOf(Object.fromEntries(others));
      else delete own.kubernetes;
    }
    return {
      source,
      id: typeof uid === 'string' ? uid : id,
      timeNs: timeNs ?? nowNs,
      stream,
      text: typeof text === 'string' ? text.replace(/\n$/, '') : '',
      fields: own,
    };
  }

  #sourceOf(kubernetes: MsgpackMap, named: MsgpackValue | undefined): LogSource {
    const text = (name: string) => (typeof kubernetes[name] === 'string' ? (kubernetes[name] as string) : undefined);
    const kind = nodeKinds.find((one) => one === named);
    const key = `${kind}/${text('namespace_name')}/${text('pod_name')}/${text('container_name')}/${text('pod_id')}/${text('host')}`;
    let source = this.#sources.get(key);
    if (!source) {
      const [namespace, pod, podUid, container, image] = [
        'namespace_name',
        'pod_name',
        'pod_id',
        'container_name',
        'container_image',
      ].map(text);
      source = {
        kind: kind ?? (pod ? 'container' : 'forward'),
        node: text('host') ?? this.#node,
        ...(namespace !== undefined && { namespace }),
        ...(pod !== undefined && { pod }),
        ...(podUid !== undefined && { podUid }),
        ...(container !== undefined && { container }),
        ...(image !== undefined && { image }),
        tag: this.#tag,
        labels: textsOf(kubernetes.labels),
        annotations: textsOf(kubernetes.annotations),
      };
      this.#sources.set(key, source);
    }
    return source;
  }
}

function textsOf(map: MsgpackValue | undefined): Record<string, string> {
  return isMap(map)
    ? Object.fromEntries(Object.entries(map).map(([name, value]) => [name, textOf(fieldOf(value))]))
    : {};
}

function textOf(field: FieldValue): string {
  return typeof field === 'object' ? JSON.stringify(field) : String(field);
}

function fieldsOf(map: MsgpackMap): Record<string, FieldValue> {
  return Object.fromEntries(Object.entries(map).map(([name, value]) => [name, fieldOf(value)]));
}

function fieldOf(value: MsgpackValue): FieldValue {
  if (typeof value === 'bigint') return String(value);
  if (Buffer.isBuffer(value)) return decodeText(value);
  if (Array.isArray(value)) return value.map(fieldOf);
  if (isMap(value)) return fieldsOf(value);
  if (typeof value === 'object' && value !== null) return (value as { bytes: Buffer }).bytes.toString('base64');
  return value as FieldValue;
}
