/**
 * Encodes objects, lists and watch events. Plain JSON is spliced together from stored bytes, without decoding the
 * objects. Watchers that receive the same events as full objects share a batch's bytes.
 */

import {
  encodeAs,
  encodeListEnvelope,
  encodeMessage,
  listItemHead,
  watchFrameHead,
} from '../../api/codec/protobuf/encode.ts';
import { hasProtobufForm } from '../../api/codec/protobuf/messages.ts';
import type { ResourceDefinition } from '../../api/definition.ts';
import { maxResourceVersionBytes, writeWithResourceVersion } from '../../api/storage-codec.ts';
import { splitStored } from '../../api/stored-parts.ts';
import {
  type IncludeObject,
  toPartialObjectMetadata,
  toPartialObjectMetadataList,
  toTable,
  toTableRow,
} from '../../api/table/table.ts';
import { apiVersionOf, type KubernetesObject } from '../../api/types.ts';
import { WeakGenerationalCache } from '../../lib/cache/weak-generational-cache.ts';
import { BufferArena } from '../../lib/runtime-tuning/buffer-arena.ts';
import { writeYaml } from '../../lib/yaml/index.ts';
import { decodePassing, decodeShared, encodeRecord, type ObjectRecord } from '../object-record.ts';
import type { ListedObjects } from '../verbs/list.ts';
import type { WatchRecord } from '../verbs/watch.ts';
import type { Representation } from './negotiate.ts';
import { partialObjectText, rowText } from './row-text.ts';

export interface EncodeOptions {
  readonly representation: Representation;
  readonly includeObject: IncludeObject;
  readonly nowMs: number;
  /** Keeps `apiVersion` and `kind` in the items of a JSON list of a built-in kind. */
  readonly typedItems?: boolean | undefined;
}

/** The chunk size for writing to the socket or the compressor. */
const chunkBytes = 128 * 1024;

/** Objects that are decoded for a list with more items than this are not added to the decode cache. */
const manyItems = 200;

const metaV1 = 'io.k8s.apimachinery.pkg.apis.meta.v1';
const partialObjectMetadata = `${metaV1}.PartialObjectMetadata`;

/** Whether the kind can be served as protobuf. Custom resources cannot. */
export function servesProtobuf(definition: ResourceDefinition): boolean {
  return hasProtobufForm(definition.schema);
}

/** Returns the protobuf message for the representation: the full object, or only its metadata. */
function messageOf(definition: ResourceDefinition, { as }: Representation): string {
  return as === 'PartialObjectMetadata' ? partialObjectMetadata : definition.schema;
}

/**
 * Yields the head, the items and the tail. The head contains the items' total length, so all items are encoded first.
 */
function* encodeProtobufList(
  listed: ListedObjects,
  metadata: object,
  representation: Representation,
): Generator<Buffer> {
  const { definition, items } = listed;
  const asMetadata = representation.as === 'PartialObjectMetadata';
  const message = messageOf(definition, representation);
  const decode = items.length > manyItems ? decodePassing : decodeShared;
  const parts: Buffer[] = [];
  let bytes = 0;
  for (const record of items) {
    const item = encodeMessage(message, decode(record));
    const head = listItemHead(item.length);
    parts.push(head, item);
    bytes += head.length + item.length;
  }
  const { head, tail } = encodeListEnvelope(
    asMetadata
      ? { kind: 'PartialObjectMetadataList', apiVersion: `meta.k8s.io/${representation.metaVersion}`, metadata }
      : { kind: definition.listKind, apiVersion: apiVersionOf(definition), metadata },
    bytes,
  );
  yield head;
  yield* gathered(parts);
  yield tail;
}

/** Joins the parts into chunks for the socket. */
function* gathered(parts: readonly Buffer[]): Generator<Buffer> {
  let start = 0;
  let bytes = 0;
  for (let index = 0; index < parts.length; index++) {
    bytes += parts[index]!.length;
    if (bytes < chunkBytes && index < parts.length - 1) continue;
    yield Buffer.concat(parts.slice(start, index + 1));
    start = index + 1;
    bytes = 0;
  }
}

function encodeValue(value: object, representation: Representation): Buffer {
  return Buffer.from(representation.encoding === 'yaml' ? writeYaml(value) : JSON.stringify(value));
}

export function encodeObject(definition: ResourceDefinition, record: ObjectRecord, options: EncodeOptions): Buffer {
  const { representation, includeObject, nowMs } = options;
  const { as, metaVersion } = representation;
  if (as === 'object' && representation.encoding === 'json') return asBuffer(encodeRecord(record));
  const object = decodeShared(record);
  if (representation.encoding === 'protobuf') {
    const shown = as === 'PartialObjectMetadata' ? toPartialObjectMetadata(object, metaVersion) : object;
    return encodeAs(messageOf(definition, representation), shown);
  }
  if (as === 'object') return encodeValue(object, representation);
  if (as === 'PartialObjectMetadata') return encodeValue(toPartialObjectMetadata(object, metaVersion), representation);
  const metadata = { resourceVersion: object.metadata?.resourceVersion };
  const tableOptions = { version: metaVersion, includeObject, nowMs, metadata };
  return encodeValue(toTable(definition, [object], tableOptions), representation);
}

export function* encodeList(listed: ListedObjects, options: EncodeOptions): Generator<Buffer> {
  const { definition, items, revision, remainingItemCount } = listed;
  const { representation, includeObject, nowMs } = options;
  const { as, metaVersion, encoding, isShort = false } = representation;
  const metadata = {
    resourceVersion: String(revision),
    ...(listed.continue && { continue: listed.continue }),
    ...(remainingItemCount !== undefined && { remainingItemCount }),
  };
  if (encoding === 'protobuf') {
    yield* encodeProtobufList(listed, metadata, representation);
    return;
  }
  const decode = items.length > manyItems ? decodePassing : decodeShared;
  if (encoding === 'yaml') {
    yield encodeValue(listOf(listed, metadata, options, items.map(decode)), representation);
    return;
  }
  // An empty list ends with `[]}`. Cutting off the last two characters leaves the array open for the items.
  const head = JSON.stringify(listOf(listed, metadata, options, [])).slice(0, -2);
  const keepsType = definition.custom || options.typedItems;
  if (as === 'object') yield* encodeStored(head, items, keepsType ? undefined : typeMembersOf(definition));
  else if (as === 'Table') {
    const tableOptions = { version: metaVersion, includeObject, nowMs };
    const { rowOrder } = definition;
    const rows = rowOrder ? [...items].sort((a, b) => rowOrder(decode(a), decode(b))) : items;
    yield* encodeTexts(head, rows, (record) =>
      includeObject === 'Metadata'
        ? rowText(definition, record, { version: metaVersion, isShort }, nowMs)
        : JSON.stringify(toTableRow(definition, decode(record), tableOptions)),
    );
  } else {
    yield* encodeTexts(head, items, ({ value, revision }) =>
      partialObjectText(splitStored(value, revision).metadata, metaVersion),
    );
  }
}

function listOf(
  { definition }: ListedObjects,
  metadata: object,
  { representation, includeObject, nowMs }: EncodeOptions,
  items: readonly KubernetesObject[],
): object {
  const { as, metaVersion } = representation;
  if (as === 'Table') return toTable(definition, items, { version: metaVersion, includeObject, nowMs, metadata });
  if (as === 'PartialObjectMetadata') return toPartialObjectMetadataList(items, metadata, metaVersion);
  return { kind: definition.listKind, apiVersion: apiVersionOf(definition), metadata, items };
}

/** Returns the start of a stored object, up to the comma before its metadata. */
function typeMembersOf(definition: ResourceDefinition): Buffer {
  return Buffer.from(JSON.stringify({ apiVersion: apiVersionOf(definition), kind: definition.kind }).slice(0, -1));
}

/**
 * Encodes a JSON list, copying each stored item once. An item that starts with the bytes in `omitted` (apiVersion and
 * kind) is sent without them, as Kubernetes does for built-in kinds.
 */
function* encodeStored(head: string, items: readonly ObjectRecord[], omitted: Buffer | undefined): Generator<Buffer> {
  let chunk = Buffer.allocUnsafe(Math.max(chunkBytes, Buffer.byteLength(head)));
  let used = chunk.write(head);
  for (const [index, record] of items.entries()) {
    const needed = record.value.length + maxResourceVersionBytes + 1;
    if (used + needed > chunk.length) {
      if (used > 0) yield chunk.subarray(0, used);
      chunk = Buffer.allocUnsafe(Math.max(chunkBytes, needed));
      used = 0;
    }
    if (index > 0) chunk[used++] = comma;
    const { value, revision } = record;
    const start = used;
    const isTyped = omitted && value.length > omitted.length && omitted.compare(value, 0, omitted.length) === 0;
    used = appendRecord(chunk, used, isTyped ? { value: value.subarray(omitted.length), revision } : record);
    // Replaces the comma that followed the omitted prefix.
    chunk[start] = openingBrace;
  }
  if (used > 0) yield chunk.subarray(0, used);
  yield listEnd;
}

/** Returns the offset after the appended bytes. */
function append(target: Buffer, at: number, bytes: Uint8Array): number {
  target.set(bytes, at);
  return at + bytes.length;
}

function appendRecord(target: Buffer, at: number, { value, revision }: ObjectRecord): number {
  return revision === 0 ? append(target, at, value) : writeWithResourceVersion(target, at, value, revision);
}

/** Encodes each item lazily, when its chunk is needed. */
function* encodeTexts(
  head: string,
  items: readonly ObjectRecord[],
  textOf: (record: ObjectRecord) => string,
): Generator<Buffer> {
  let text = head;
  for (const [index, record] of items.entries()) {
    text += (index > 0 ? ',' : '') + textOf(record);
    if (text.length < chunkBytes) continue;
    yield Buffer.from(text);
    text = '';
  }
  yield Buffer.from(`${text}]}`);
}

const comma = 0x2c;
const openingBrace = 0x7b;
const listEnd = Buffer.from(']}\n');
const eventEnd = Buffer.from('}\n');
const eventHeads = {
  ADDED: Buffer.from('{"type":"ADDED","object":'),
  MODIFIED: Buffer.from('{"type":"MODIFIED","object":'),
  DELETED: Buffer.from('{"type":"DELETED","object":'),
  BOOKMARK: Buffer.from('{"type":"BOOKMARK","object":'),
  ERROR: Buffer.from('{"type":"ERROR","object":'),
};
const maxLineOverhead = eventHeads.MODIFIED.length + maxResourceVersionBytes + eventEnd.length;

/** Options for a watch that is served through the gRPC API. REST clients cannot set them. */
export interface OwnWatch {
  /** How long an event may be delayed to batch it with later ones. */
  readonly maxDelayMs: number;
  encode(definition: ResourceDefinition, batch: readonly WatchRecord[]): Buffer;
}

/** Encodes the events of one watch. */
export class EventEncoder {
  readonly #definition: ResourceDefinition;
  readonly #representation: Representation;
  readonly #includeObject: IncludeObject;
  #columnsSent = false;

  constructor(definition: ResourceDefinition, representation: Representation, includeObject: IncludeObject) {
    this.#definition = definition;
    this.#representation = representation;
    this.#includeObject = includeObject;
  }

  /**
   * Encodes a batch as JSON lines or protobuf frames. Watchers that receive the same events as full objects share the
   * bytes.
   */
  encode(batch: readonly WatchRecord[], nowMs: number): Buffer {
    const { as, encoding } = this.#representation;
    if (as !== 'object') return this.#encode(batch, nowMs);
    const { schema } = this.#definition;
    let last = lastBatches.get(encoding);
    if (!last || last.schema !== schema || !tellsTheSame(last.batch, batch)) {
      last = { batch, schema, bytes: this.#encode(batch, nowMs) };
      lastBatches.set(encoding, last);
    }
    return last.bytes;
  }

  #encode(batch: readonly WatchRecord[], nowMs: number): Buffer {
    if (this.#representation.encoding !== 'protobuf') return this.#lines(batch, nowMs);
    const parts: Uint8Array[] = [];
    for (const event of batch) {
      const object = this.#protobuf(event);
      parts.push(watchFrameHead(event.type, object.length), object);
    }
    return Buffer.concat(parts);
  }

  /** Encodes a batch as JSON lines, copying the stored bytes only once. */
  #lines(batch: readonly WatchRecord[], nowMs: number): Buffer {
    const isPlain = this.#representation.as === 'object';
    const objects = batch.map((event) =>
      isPlain && 'record' in event ? event.record : { value: this.#object(event, nowMs), revision: 0 },
    );
    const lines = Buffer.allocUnsafe(objects.reduce((sum, { value }) => sum + value.length + maxLineOverhead, 0));
    let used = 0;
    for (const [index, record] of objects.entries()) {
      used = append(lines, used, eventHeads[batch[index]!.type]);
      used = append(lines, appendRecord(lines, used, record), eventEnd);
    }
    return lines.subarray(0, used);
  }

  #protobuf(event: WatchRecord): Uint8Array {
    const message = messageOf(this.#definition, this.#representation);
    if (event.type === 'ERROR') return encodeAs(`${metaV1}.Status`, event.error.toStatus() as KubernetesObject);
    if (event.type === 'BOOKMARK')
      return encodeAs(message, this.#bookmark(event.revision, event.initialEventsEnd) as KubernetesObject);
    if (this.#representation.as === 'object') return sharedProtobuf(message, event.record);
    return encodeAs(message, toPartialObjectMetadata(decodeShared(event.record), this.#representation.metaVersion));
  }

  #object(event: WatchRecord, nowMs: number): Uint8Array {
    if (event.type === 'ERROR') return Buffer.from(JSON.stringify(event.error.toStatus()));
    if (event.type === 'BOOKMARK')
      return Buffer.from(JSON.stringify(this.#bookmark(event.revision, event.initialEventsEnd)));
    const { as, metaVersion } = this.#representation;
    const object = decodeShared(event.record);
    if (as === 'PartialObjectMetadata')
      return Buffer.from(JSON.stringify(toPartialObjectMetadata(object, metaVersion)));
    const metadata = { resourceVersion: object.metadata?.resourceVersion };
    const includeObject = this.#includeObject;
    const options = { version: metaVersion, includeObject, nowMs, metadata, withHeaders: !this.#columnsSent };
    const table = toTable(this.#definition, [object], options);
    this.#columnsSent = true;
    return Buffer.from(JSON.stringify(options.withHeaders ? table : { ...table, columnDefinitions: null }));
  }

  #bookmark(revision: number, initialEventsEnd: boolean): object {
    const metadata = {
      resourceVersion: String(revision),
      creationTimestamp: null,
      ...(initialEventsEnd && { annotations: { 'k8s.io/initial-events-end': 'true' } }),
    };
    const { as, metaVersion } = this.#representation;
    if (as === 'object') return { kind: this.#definition.kind, apiVersion: apiVersionOf(this.#definition), metadata };
    const meta = `meta.k8s.io/${metaVersion}`;
    if (as === 'PartialObjectMetadata') return { kind: as, apiVersion: meta, metadata };
    // Clients of a Table watch look for the annotation that ends the initial events in a row's object, because a
    // Table's own metadata cannot have annotations.
    const cells = this.#definition.columns.map(() => '');
    const rows = initialEventsEnd
      ? [{ cells, object: toPartialObjectMetadata({ metadata } as unknown as KubernetesObject, metaVersion) }]
      : [];
    return { kind: 'Table', apiVersion: meta, metadata, columnDefinitions: [], rows };
  }
}

/**
 * Whether two batches have the same object events. Watchers with selectors have separate batch arrays, so contents are
 * compared too. Separate arrays that contain a bookmark or an error never match.
 */
export function tellsTheSame(one: readonly WatchRecord[], other: readonly WatchRecord[]): boolean {
  if (one === other) return true;
  if (one.length !== other.length) return false;
  return one.every((event, index) => {
    const twin = other[index]!;
    if (!('record' in event) || !('record' in twin) || event.type !== twin.type) return false;
    return event.record.value === twin.record.value && event.record.revision === twin.record.revision;
  });
}

/**
 * The last encoded batch for each encoding. One is enough, because watchers that share a batch are notified
 * consecutively. Batches are immutable.
 */
const lastBatches = new Map<
  string,
  { readonly batch: readonly WatchRecord[]; readonly schema: string; readonly bytes: Buffer }
>();

/**
 * The size of the cache of protobuf-encoded objects. It can be small, because all watchers get an event within a few
 * event loop turns.
 */
const recentBudgetBytes = 2 * 1024 * 1024;
const recentProtobuf = new WeakGenerationalCache<Uint8Array, { readonly revision: number; readonly bytes: Buffer }>(
  recentBudgetBytes,
);
const protobufShelf = new BufferArena();

/** Encodes a recent event's object once for all watchers. */
export function sharedProtobuf(message: string, record: ObjectRecord): Uint8Array {
  const { value, revision } = record;
  const known = recentProtobuf.get(value);
  if (known?.revision === revision) return known.bytes;
  const bytes = protobufShelf.put(encodeAs(message, decodeShared(record)));
  recentProtobuf.set(value, { revision, bytes }, bytes.length);
  return bytes;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
