/** One object at one revision, as stored bytes; decoded only when somebody needs the object. */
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
  /** Canonical JSON without metadata.resourceVersion. Never changed. */
  readonly value: Uint8Array;
  /** metadata.resourceVersion; 0 for what was not written (a dry run). Of a deleted object: the deletion's. */
  readonly revision: number;
  /** In the store; absent: not said. */
  readonly key?: string | undefined;
  /** Of an update: there was nothing before. */
  readonly created?: boolean | undefined;
}

/** Larger ones stay in the store's memory for good: of these only few are kept decoded. */
const maxSmallBytes = 16 * 1024;
const largeBudgetBytes = 8 * 1024 * 1024;

/**
 * Without `managedFields`: most readers never need them, and they take more room than the rest. Kept as long as the store has the bytes in
 * memory.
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

/** With them: who changes an object reads it several times. */
const whole = new WeakGenerationalCache<Uint8Array, KubernetesObject>(2 * 1024 * 1024);

/** What this process has written lately, by key: its writer has other bytes than those who hear of it from the store, and one reading is enough. */
const written = new GenerationalCache<string, Written>(2 * 1024 * 1024);
const writtenShelf = new BufferArena();

interface Written {
  readonly value: Uint8Array;
  /** If its writer knew it. */
  readonly object: KubernetesObject | undefined;
  /** Once somebody has read it. */
  lean?: KubernetesObject;
}

/**
 * Reads the value when somebody asks for it: some want to know only which revision there is, and reading may take the disk. A copy by `...` lacks
 * the value.
 */
class StoredRecord implements ObjectRecord {
  readonly revision: number;
  readonly #item: KeyValue;
  #value: Uint8Array | undefined;
  /** What {@link decodeLean} gives, if somebody has that already. */
  lean: KubernetesObject | undefined;

  constructor(item: KeyValue, revision: number, lean?: KubernetesObject) {
    this.#item = item;
    this.revision = revision;
    this.lean = lean;
  }

  get key(): string {
    return this.#item.key;
  }

  /** At which its value was written: that of a deleted object is not its revision. */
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

/** `lean`: what {@link decodeLean} would give. */
export function heldRecord(item: KeyValue, lean: KubernetesObject | undefined): ObjectRecord {
  return new StoredRecord(item, item.modRevision, lean);
}

/** `last`: what there was of it until the deletion with this revision. */
export function deletedRecord(last: KeyValue, revision: number): ObjectRecord {
  return new StoredRecord(last, revision);
}

/** The JSON that clients see. */
export function encodeRecord(record: ObjectRecord): Uint8Array {
  return record.revision === 0 ? record.value : withResourceVersion(record.value, record.revision);
}

/** A private copy. */
export function decodeFresh(record: ObjectRecord): KubernetesObject {
  const object = decodeStored(record.value, record.revision);
  if (record.revision === 0) delete object.metadata?.resourceVersion;
  return object;
}

/** Shared with every other reader: never change it. */
export function decodeShared(record: ObjectRecord): KubernetesObject {
  const { value, revision } = record;
  let object = whole.get(value);
  if (!object) {
    object = withManagedFields(decodeLean(record), record);
    whole.set(value, object, value.length);
  }
  return at(object, revision);
}

/** The same without `managedFields`, for who only reads. */
export function decodeLean(record: ObjectRecord): KubernetesObject {
  if (record instanceof StoredRecord && record.lean) return record.lean;
  const { value, revision } = record;
  let object = decoded.get(value);
  if (!object) {
    const known = writtenAs(record);
    object = known?.lean ?? (known?.object ? withoutManagedFields(known.object) : readLean(record));
    // Its writer knew it before it had a revision.
    object = at(object, revision);
    if (known) known.lean = object;
    decoded.set(value, object);
  }
  return at(object, revision);
}

/** For a record that several informers get, some much later: it keeps the object for them, instead of its bytes. */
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

/** `object`: what reading the bytes would give, if that is known already (`storedValue`); from now on it is shared. */
export function noteWritten(key: string, value: Uint8Array, object?: KubernetesObject): void {
  written.set(key, { value: writtenShelf.put(value), object }, value.length);
}

/** A deleted object without reading it, if `last`, which has the key, is the state that was deleted. */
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

/** As {@link decodeLean}, but of an object for which `headSuffices` it may be the metadata alone. */
export function decodeNeeded(
  record: ObjectRecord,
  headSuffices: (head: KubernetesObject) => boolean,
): KubernetesObject {
  const known = decoded.get(record.value);
  if (known) return at(known, record.revision);
  const head = decodeHead(record.value, record.revision);
  return headSuffices(head) ? head : decodeLean(record);
}

/** What is not kept yet is not kept now: a reader of a whole collection would only drive out what others need. */
export function decodePassing(record: ObjectRecord): KubernetesObject {
  const known = decoded.get(record.value);
  return known ? withManagedFields(at(known, record.revision), record) : decodeFresh(record);
}

/** The same without `managedFields`. */
export function decodePassingLean(record: ObjectRecord): KubernetesObject {
  const known = decoded.get(record.value);
  return known ? at(known, record.revision) : readLean(record);
}
