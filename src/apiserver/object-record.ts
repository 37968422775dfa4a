/** One object at one revision, as stored bytes. It is decoded only on demand. */
import { withoutManagedFields } from '../api/meta/without-managed-fields.ts';
import { shareWithSimilarPods } from '../api/share-parts.ts';
import {
  decodeHead,
  decodeManagedFields,
  decodeStored,
  decodeWithoutManagedFields,
  withResourceVersion,
} from '../api/storage-codec.ts';
import type { KubernetesObject } from '../api/types.ts';
import { GenerationalCache } from '../lib/cache/generational-cache.ts';
import { WeakGenerationalCache } from '../lib/cache/weak-generational-cache.ts';
import { BufferArena } from '../lib/runtime-tuning/buffer-arena.ts';
import type { KeyValue } from '../store/types.ts';

export interface ObjectRecord {
  /** Canonical JSON without metadata.resourceVersion. Immutable. */
  readonly value: Uint8Array;
  /** The object's resourceVersion. It is 0 for a dry-run create, and the deletion's revision for a deleted object. */
  readonly revision: number;
  /** The store key, if known. */
  readonly key?: string | undefined;
  /** True if an update or apply created the object. */
  readonly created?: boolean | undefined;
}

/**
 * The store keeps values larger than this in memory permanently, so a weak cache would never release their decoded
 * objects. Those objects use a bounded cache instead.
 */
const maxSmallBytes = 16 * 1024;
const largeBudgetBytes = 8 * 1024 * 1024;

/**
 * Decoded objects without `managedFields`, which most readers do not need and which are often larger than the rest. The
 * entry for a small value lasts as long as its bytes are in memory.
 */
const small = new WeakMap<Uint8Array, KubernetesObject>();
const large = new GenerationalCache<Uint8Array, KubernetesObject>(largeBudgetBytes);

const decoded = {
  get: (value: Uint8Array) => (value.length > maxSmallBytes ? large : small).get(value),
  set(value: Uint8Array, object: KubernetesObject): void {
    if (value.length > maxSmallBytes) large.set(value, object, value.length);
    else small.set(value, object);
  },
};

/** Decoded objects with `managedFields`, cached because an update reads its object several times. */
const whole = new WeakGenerationalCache<Uint8Array, KubernetesObject>(2 * 1024 * 1024);

/**
 * This process's recent writes, by key. The writer and the store's watchers hold different buffers for the same value,
 * and this cache lets them share one decoding.
 */
const written = new GenerationalCache<string, Written>(2 * 1024 * 1024);
const writtenShelf = new BufferArena();

interface Written {
  readonly value: Uint8Array;
  /** The decoded object, if the writer had it. */
  readonly object: KubernetesObject | undefined;
  /** The object without `managedFields`, once {@link decodeLean} has decoded it. */
  lean?: KubernetesObject;
}

/**
 * A record that reads its value lazily, because some callers need only the revision and reading may hit the disk.
 * `value` is a getter, so a copy made with `{ ...record }` lacks it.
 */
class StoredRecord implements ObjectRecord {
  readonly revision: number;
  readonly #item: KeyValue;
  #value: Uint8Array | undefined;
  /** The result of {@link decodeLean}, if it is already known. */
  lean: KubernetesObject | undefined;

  constructor(item: KeyValue, revision: number, lean?: KubernetesObject) {
    this.#item = item;
    this.revision = revision;
    this.lean = lean;
  }

  get key(): string {
    return this.#item.key;
  }

  /** The revision at which the value was written. For a deleted object, it differs from `revision`. */
  get writtenRevision(): number {
    return this.#item.modRevision;
  }

  get value(): Uint8Array {
    this.#value ??= this.#item.value;
    return this.#value;
  }

  forgetValue(): void {
    this.#value = undefined;
  }
}

export function recordOf(item: KeyValue): ObjectRecord {
  return new StoredRecord(item, item.modRevision);
}

/** `lean` is the result of {@link decodeLean}, if it is already known. */
export function heldRecord(item: KeyValue, lean: KubernetesObject | undefined): ObjectRecord {
  return new StoredRecord(item, item.modRevision, lean);
}

/** `last` is the object's final state, and `revision` is that of the deletion. */
export function deletedRecord(last: KeyValue, revision: number): ObjectRecord {
  return new StoredRecord(last, revision);
}

/** Returns the object's JSON, including its resourceVersion if it has one. */
export function encodeRecord(record: ObjectRecord): Uint8Array {
  return record.revision === 0 ? record.value : withResourceVersion(record.value, record.revision);
}

/** Returns a private copy that the caller may modify. */
export function decodeFresh(record: ObjectRecord): KubernetesObject {
  const object = decodeStored(record.value, record.revision);
  if (record.revision === 0) delete object.metadata?.resourceVersion;
  return object;
}

/** Returns an object that is shared with all other readers and must not be modified. */
export function decodeShared(record: ObjectRecord): KubernetesObject {
  const { value, revision } = record;
  let object = whole.get(value);
  if (!object) {
    object = withManagedFields(decodeLean(record), record);
    whole.set(value, object, value.length);
  }
  return at(object, revision);
}

/** Like {@link decodeShared}, but without `managedFields`. For callers that only read. */
export function decodeLean(record: ObjectRecord): KubernetesObject {
  if (record instanceof StoredRecord && record.lean) return record.lean;
  const { value, revision } = record;
  let object = decoded.get(value);
  if (!object) {
    const known = writtenAs(record);
    object = known?.lean ?? (known?.object ? withoutManagedFields(known.object) : readLean(record));
    // An object from the writer has no resourceVersion yet.
    object = at(object, revision);
    if (known) known.lean = object;
    decoded.set(value, object);
  }
  return at(object, revision);
}

/**
 * Like {@link decodeLean}, for a record that several informers receive, some much later. The record keeps the decoded
 * object and releases its bytes.
 */
export function decodeLeanOnce(record: ObjectRecord): KubernetesObject {
  const object = decodeLean(record);
  if (record instanceof StoredRecord) {
    record.lean = object;
    record.forgetValue();
  }
  return object;
}

function readLean({ value, revision }: ObjectRecord): KubernetesObject {
  const object = decodeWithoutManagedFields(value, revision);
  if (revision === 0) delete object.metadata?.resourceVersion;
  if (object.kind === 'Pod') shareWithSimilarPods(object, value.length);
  return object;
}

function withManagedFields(object: KubernetesObject, record: ObjectRecord): KubernetesObject {
  const managedFields = writtenAs(record)?.object?.metadata?.managedFields ?? decodeManagedFields(record.value);
  return managedFields ? { ...object, metadata: { ...object.metadata, managedFields } } : object;
}

/**
 * Caches a written value. `object` is its decoded form, if the caller has it (see `storedValue`), and must not be
 * modified afterwards.
 */
export function noteWritten(key: string, value: Uint8Array, object?: KubernetesObject): void {
  written.set(key, { value: writtenShelf.put(value), object }, value.length);
}

/**
 * Returns the cached object `last` with the deletion's resourceVersion if it is the state that was deleted, which
 * avoids decoding. Otherwise returns undefined.
 */
export function deletedAs(record: ObjectRecord, last: KubernetesObject | undefined): KubernetesObject | undefined {
  const isLast = record instanceof StoredRecord && last?.metadata?.resourceVersion === String(record.writtenRevision);
  return isLast ? at(last, record.revision) : undefined;
}

function writtenAs({ key, value }: ObjectRecord): Written | undefined {
  const known = key === undefined ? undefined : written.get(key);
  return known && Buffer.compare(known.value, value) === 0 ? known : undefined;
}

function at(object: KubernetesObject, revision: number): KubernetesObject {
  const resourceVersion = revision === 0 ? undefined : String(revision);
  if (object.metadata?.resourceVersion === resourceVersion) return object;
  if (resourceVersion !== undefined) return { ...object, metadata: { ...object.metadata, resourceVersion } };
  const { resourceVersion: _, ...metadata } = object.metadata ?? {};
  return { ...object, metadata };
}

/**
 * Like {@link decodeLean}, but may return an object with only its metadata decoded, if `headSuffices` returns true for
 * that object.
 */
export function decodeNeeded(
  record: ObjectRecord,
  headSuffices: (head: KubernetesObject) => boolean,
): KubernetesObject {
  const known = decoded.get(record.value);
  if (known) return at(known, record.revision);
  const head = decodeHead(record.value, record.revision);
  return headSuffices(head) ? head : decodeLean(record);
}

/**
 * Decodes without adding to the cache, so that a reader of a whole collection does not evict objects that others need.
 */
export function decodePassing(record: ObjectRecord): KubernetesObject {
  const known = decoded.get(record.value);
  return known ? withManagedFields(at(known, record.revision), record) : decodeFresh(record);
}

/** Like {@link decodePassing}, but without `managedFields`. */
export function decodePassingLean(record: ObjectRecord): KubernetesObject {
  const known = decoded.get(record.value);
  return known ? at(known, record.revision) : readLean(record);
}
