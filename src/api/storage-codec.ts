/**
 * The stored form of API objects: canonical JSON (`canonical-json.ts`) that begins
 *
 *     {"apiVersion":"…","kind":"…","metadata":{…
 *
 * It omits `metadata.resourceVersion`, which is the key's mod revision and is unknown until the write commits.
 * Responses splice it in right after `"metadata":{`, so get, list and watch copy bytes without parsing them.
 */
import { assert } from '../lib/assert.ts';
import { GenerationalCache } from '../lib/cache/generational-cache.ts';
import { canonicalJson, KnownJson, sortedKeys } from './canonical-json.ts';
import type { ManagedFieldsEntry } from './generated/types/meta-v1.ts';
import type { KubernetesObject } from './types.ts';

/** A mod revision: a positive integer, as a number or bigint. */
export type Revision = number | bigint;

const leadingKeys = ['apiVersion', 'kind', 'metadata'];
const metadataStart = Buffer.from('"metadata":{');
const managedFieldsName = Buffer.from('"managedFields"');
const nameStart = Buffer.from(',"name":"');
const specStart = Buffer.from(',"spec":{');
const closing = Buffer.from('}');
const openingBrace = 0x7b;
const closingBrace = 0x7d;
const openingBracket = 0x5b;
const closingBracket = 0x5d;
const comma = 0x2c;
const quote = 0x22;
const backslash = 0x5c;

/**
 * Encodes an object in its stored form, without `metadata.resourceVersion`. `apiVersion` and `kind` must be set. Does
 * not mutate `object`.
 */
export function encodeForStorage(object: KubernetesObject): Uint8Array {
  assert(object.apiVersion && object.kind, 'an object cannot be stored unless it has both apiVersion and kind');
  const { resourceVersion: _, ...metadata } = object.metadata ?? {};
  return Buffer.from(canonicalJson({ ...object, metadata }, leadingKeys));
}

/**
 * Equivalent to {@link encodeForStorage} of `after`, given the `bytes` of `before`. Members that are identical by
 * reference are copied from `bytes`.
 */
export function encodeChanged(bytes: Uint8Array, before: KubernetesObject, after: KubernetesObject): Uint8Array {
  const names = Object.keys(after).filter((name) => after[name] !== undefined && !leadingKeys.includes(name));
  const isCommon = (name: string) => after[name] === before[name];
  if (!names.some(isCommon)) return encodeForStorage(after);
  const { apiVersion, kind } = after;
  const stored = asBuffer(bytes);
  const parts = [
    encodeForStorage({ apiVersion, kind, metadata: metadataAfter(stored, before, after) }).subarray(0, -1),
  ];
  let at = endOfMetadata(stored);
  for (const name of names.sort()) {
    if (!isCommon(name)) {
      parts.push(Buffer.from(`,${JSON.stringify(name)}:${canonicalJson(after[name])}`));
      continue;
    }
    // Scan forward to the stored member with this name. Both `names` and the stored members are sorted.
    for (let isFound = false; !isFound; ) {
      const nameEnd = endOfString(stored, at + 1);
      const end = endOfValue(stored, nameEnd + 2);
      isFound = stored.toString('utf8', at + 2, nameEnd) === name;
      if (isFound) parts.push(stored.subarray(at, end));
      at = end;
      // If the member was not found, the stored members are in another order. Fall back to a full encoding.
      if (!isFound && at >= stored.length - 1) return encodeForStorage(after);
    }
  }
  parts.push(closing);
  return Buffer.concat(parts);
}

/**
 * Returns metadata for encoding only. Unchanged managed fields, as a whole or per manager, reuse their existing JSON
 * text.
 */
function metadataAfter(
  stored: Buffer,
  before: KubernetesObject,
  { metadata }: KubernetesObject,
): KubernetesObject['metadata'] {
  const old = before.metadata?.managedFields;
  if (!metadata?.managedFields || !old) return metadata;
  const text = metadata.managedFields === old ? managedFieldsText(stored) : undefined;
  if (text !== undefined) return { ...metadata, managedFields: new KnownJson(text) as never };
  const managedFields = metadata.managedFields.map((entry) => {
    const { fieldsV1 } = entry;
    const isOld = fieldsV1 instanceof Object && old.some((one) => one.fieldsV1 === fieldsV1);
    return isOld ? { ...entry, fieldsV1: textOfFields(fieldsV1) as never } : entry;
  });
  return { ...metadata, managedFields };
}

/** Caches the JSON text of decoded field sets, which are immutable and shared among objects created together. */
const fieldTexts = new WeakMap<object, KnownJson>();

function textOfFields(fields: object): KnownJson {
  const known = fieldTexts.get(fields) ?? new KnownJson(canonicalJson(fields));
  fieldTexts.set(fields, known);
  return known;
}

function managedFieldsText(stored: Buffer): string | undefined {
  const found = findManagedFields(stored);
  return found && stored.toString('utf8', found.begin + managedFieldsName.length + 1, found.end);
}

/** Decodes the object and sets `metadata.resourceVersion`. The result is not shared, so the caller may mutate it. */
export function decodeStored(bytes: Uint8Array, modRevision: Revision): KubernetesObject {
  const object = JSON.parse(asBuffer(bytes).toString('utf8')) as KubernetesObject;
  object.metadata ??= {};
  object.metadata.resourceVersion = String(modRevision);
  return object;
}

/**
 * Like {@link decodeStored}, but skips `metadata.managedFields`, which can take longer to parse than the rest of a
 * small object.
 */
export function decodeWithoutManagedFields(bytes: Uint8Array, modRevision: Revision): KubernetesObject {
  const stored = asBuffer(bytes);
  const object = JSON.parse(textWithoutManagedFields(stored, stored.length)) as KubernetesObject;
  object.metadata ??= {};
  object.metadata.resourceVersion = String(modRevision);
  return object;
}

/** Returns the text up to `length`, which must be past the end of the metadata, without managedFields. */
function textWithoutManagedFields(stored: Buffer, length: number): string {
  const found = findManagedFields(stored);
  if (!found) return stored.toString('utf8', 0, length);
  const { begin, end } = found;
  const isLast = stored[end] !== comma;
  const before = stored.toString('utf8', 0, isLast && stored[begin - 1] === comma ? begin - 1 : begin);
  return before + stored.toString('utf8', isLast ? end : end + 1, length);
}

/**
 * Caches parsed managed fields by their text, because objects created together often have the same ones and are updated
 * together.
 */
const knownManagedFields = new GenerationalCache<string, ManagedFieldsEntry[]>(128 * 1024);

/** Decodes only the managed fields. The result is shared with other readers and must not be mutated. */
export function decodeManagedFields(bytes: Uint8Array): ManagedFieldsEntry[] | undefined {
  const text = managedFieldsText(asBuffer(bytes));
  if (text === undefined) return undefined;
  let entries = knownManagedFields.get(text);
  if (!entries) {
    entries = JSON.parse(text) as ManagedFieldsEntry[];
    knownManagedFields.set(text, entries, text.length);
  }
  return entries;
}

/** Returns the start and end offsets of the `managedFields` member of the metadata, or undefined if there is none. */
function findManagedFields(stored: Buffer): { readonly begin: number; readonly end: number } | undefined {
  let begin = stored.indexOf(metadataStart) + metadataStart.length;
  while (stored[begin] === quote) {
    const end = endOfMember(stored, begin);
    if (matchesAt(stored, begin, managedFieldsName)) return { begin, end };
    begin = end + 1;
  }
  return undefined;
}

/** Returns the offset just past the value of the member whose name starts at `at`. */
function endOfMember(json: Buffer, at: number): number {
  const begin = endOfString(json, at) + 2;
  return (matchesAt(json, at, managedFieldsName) && endOfFlatList(json, begin)) || endOfValue(json, begin);
}

/**
 * Finds the end of managedFields by a byte search, which is faster than scanning. Managed fields are often a large part
 * of an object and rarely contain brackets. A bracket before `,"name":"` cannot be inside a string, because quotes in
 * strings are escaped. Returns undefined if this shortcut does not apply.
 */
function endOfFlatList(json: Buffer, at: number): number | undefined {
  if (json[at] !== openingBracket) return undefined;
  const end = json.indexOf(closingBracket, at) + 1;
  return end > 0 && matchesAt(json, end, nameStart) && json.lastIndexOf(openingBracket, end) === at ? end : undefined;
}

function matchesAt(json: Buffer, at: number, part: Buffer): boolean {
  for (let index = 0; index < part.length; index++) if (json[at + index] !== part[index]) return false;
  return true;
}

function endOfMetadata(stored: Buffer): number {
  let at = stored.indexOf(metadataStart) + metadataStart.length;
  while (stored[at] === quote) {
    at = endOfMember(stored, at);
    if (stored[at] === comma) at++;
  }
  assert(stored[at] === closingBrace, 'stored bytes are not an API object');
  return at + 1;
}

/** Decodes only `apiVersion`, `kind` and `metadata` without `managedFields`. The remaining bytes are not read. */
export function decodeHead(bytes: Uint8Array, modRevision: Revision): KubernetesObject {
  const stored = asBuffer(bytes);
  const head = JSON.parse(`${textWithoutManagedFields(stored, endOfMetadata(stored))}}`) as KubernetesObject;
  head.metadata!.resourceVersion = String(modRevision);
  return head;
}

/** Returns the offset just past the value that starts at `at`. */
function endOfValue(json: Buffer, at: number): number {
  let depth = 0;
  for (let next = at; next < json.length; next++) {
    const byte = json[next];
    if (byte === quote) next = endOfString(json, next);
    else if (byte === openingBrace || byte === openingBracket) depth++;
    else if (depth === 0 && (byte === comma || byte === closingBrace)) return next;
    else if (byte === closingBrace || byte === closingBracket) depth--;
  }
  return json.length;
}

/**
 * Returns the offset of the closing quote of the string that opens at `at`, or an offset past the end if there is none.
 */
function endOfString(json: Buffer, at: number): number {
  let next = at + 1;
  while (next < json.length && json[next] !== quote) next += json[next] === backslash ? 2 : 1;
  return next;
}

/** Members to set. A member whose value is undefined is left unchanged. */
type Members = Readonly<Record<string, unknown>>;

/**
 * Returns the stored bytes with the given `metadata` and `spec` members set and `status` replaced, without parsing the
 * rest. Only for kinds that have nothing but spec and status after the metadata. Returns undefined if the object has no
 * `spec`.
 */
export function withMembers(
  bytes: Uint8Array,
  metadata: Members,
  spec: Members,
  status: object,
): Uint8Array | undefined {
  const stored = asBuffer(bytes);
  const parts: Uint8Array[] = [];
  const metadataEnd = copyWith(stored, 0, stored.indexOf(metadataStart) + metadataStart.length, metadata, parts);
  const specBegin = metadataEnd + specStart.length;
  if (!matchesAt(stored, metadataEnd, specStart)) return undefined;
  copyWith(stored, metadataEnd, specBegin, spec, parts);
  parts.push(Buffer.from(`,"status":${canonicalJson(status)}}`));
  return Buffer.concat(parts);
}

/**
 * Appends to `parts` the bytes from `from` to the end of the object whose members start at `begin`, with `members` set.
 * Returns the offset just past that object.
 */
function copyWith(stored: Buffer, from: number, begin: number, members: Members, parts: Uint8Array[]): number {
  const names = sortedKeys(members).filter((name) => members[name] !== undefined);
  const textOf = (name: string) => `${JSON.stringify(name)}:${canonicalJson(members[name])}`;
  let copied = from;
  let at = begin;
  while (stored[at] === quote) {
    const end = endOfMember(stored, at);
    while (names.length > 0) {
      const order = compareName(names[0]!, stored, at + 1);
      if (order > 0) break;
      const text = textOf(names.shift()!);
      parts.push(stored.subarray(copied, at), Buffer.from(order === 0 ? text : `${text},`));
      copied = order === 0 ? end : at;
    }
    at = stored[end] === comma ? end + 1 : end;
  }
  if (names.length === 0) parts.push(stored.subarray(copied, at + 1));
  else parts.push(stored.subarray(copied, at), Buffer.from(`${at > begin ? ',' : ''}${names.map(textOf).join(',')}}`));
  return at + 1;
}

/** Compares `name` with the stored member name that starts at `at`. Both must be ASCII. */
function compareName(name: string, stored: Buffer, at: number): number {
  for (let index = 0; index < name.length; index++) {
    const difference = name.charCodeAt(index) - stored[at + index]!;
    if (difference !== 0) return difference;
  }
  return stored[at + name.length] === quote ? 0 : -1;
}

/** Returns the stored bytes with the resource version inserted. */
export function withResourceVersion(bytes: Uint8Array, modRevision: Revision): Buffer {
  const stored = asBuffer(bytes);
  const target = Buffer.allocUnsafe(stored.length + maxResourceVersionBytes);
  return target.subarray(0, writeWithResourceVersion(target, 0, stored, modRevision));
}

/** The maximum number of bytes that the resource version adds. */
export const maxResourceVersionBytes = Buffer.byteLength(`"resourceVersion":"${2n ** 64n}",`);

/**
 * Like {@link withResourceVersion}, but writes to `target` at `at` and returns the end offset. `target` must be large
 * enough.
 */
export function writeWithResourceVersion(target: Buffer, at: number, bytes: Uint8Array, modRevision: Revision): number {
  const stored = asBuffer(bytes);
  // Quotes inside JSON strings are escaped, so the first occurrence is the member itself.
  const start = stored.indexOf(metadataStart);
  assert(start > 0, 'stored bytes are not an API object');
  const split = start + metadataStart.length;
  const separator = stored[split] === closingBrace ? '' : ',';
  let end = at + stored.copy(target, at, 0, split);
  end += target.write(`"resourceVersion":"${modRevision}"${separator}`, end, 'latin1');
  return end + stored.copy(target, end, split);
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
