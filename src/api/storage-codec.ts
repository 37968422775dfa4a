/**
 * API objects as the store keeps them: canonical JSON (`canonical-json.ts`) that begins
 *
 *     {"apiVersion":"…","kind":"…","metadata":{…
 *
 * without `metadata.resourceVersion`, which is the key's mod revision and so is not known before the write commits. It is
 * spliced in right after `"metadata":{` when bytes go out: get, list and watch copy bytes and parse nothing.
 */
import { assert } from '../lib/assert.ts';
import { GenerationalCache } from '../lib/cache/generational-cache.ts';
import { canonicalJson, KnownJson, sortedKeys } from './canonical-json.ts';
import type { ManagedFieldsEntry } from './generated/types/meta-v1.ts';
import type { KubernetesObject } from './types.ts';

/** A mod revision: whole, positive; a bigint where the store counts in bigints. */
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

/** Needs `apiVersion` and `kind`; `metadata.resourceVersion` is left out. Does not change `object`. */
export function encodeForStorage(object: KubernetesObject): Uint8Array {
  assert(object.apiVersion && object.kind, 'an object without apiVersion and kind cannot be stored');
  const { resourceVersion: _, ...metadata } = object.metadata ?? {};
  return Buffer.from(canonicalJson({ ...object, metadata }, leadingKeys));
}

/**
 * As {@link encodeForStorage} of `after`, where `bytes` are those of `before`. Members that both have in common, as the very same value, are copied.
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
    // Both are sorted by name.
    for (let isFound = false; !isFound; ) {
      const nameEnd = endOfString(stored, at + 1);
      const end = endOfValue(stored, nameEnd + 2);
      isFound = stored.toString('utf8', at + 2, nameEnd) === name;
      if (isFound) parts.push(stored.subarray(at, end));
      at = end;
      // Others may have written them in another order.
      if (!isFound && at >= stored.length - 1) return encodeForStorage(after);
    }
  }
  parts.push(closing);
  return Buffer.concat(parts);
}

/** For encoding only: managed fields that are the very same stay the text that they are, all of them or those of one manager. */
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

/** Of fields that were read, and so never change. Objects that were made together share them. */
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

/** The object, private to the caller, with `metadata.resourceVersion` set. */
export function decodeStored(bytes: Uint8Array, modRevision: Revision): KubernetesObject {
  const object = JSON.parse(asBuffer(bytes).toString('utf8')) as KubernetesObject;
  object.metadata ??= {};
  object.metadata.resourceVersion = String(modRevision);
  return object;
}

/** As {@link decodeStored}, but without `metadata.managedFields`, which take longer to read than all the rest of a small object. */
export function decodeWithoutManagedFields(bytes: Uint8Array, modRevision: Revision): KubernetesObject {
  const stored = asBuffer(bytes);
  const object = JSON.parse(textWithoutManagedFields(stored, stored.length)) as KubernetesObject;
  object.metadata ??= {};
  object.metadata.resourceVersion = String(modRevision);
  return object;
}

/** Up to `length`, which is behind the metadata. */
function textWithoutManagedFields(stored: Buffer, length: number): string {
  const found = findManagedFields(stored);
  if (!found) return stored.toString('utf8', 0, length);
  const { begin, end } = found;
  const isLast = stored[end] !== comma;
  const before = stored.toString('utf8', 0, isLast && stored[begin - 1] === comma ? begin - 1 : begin);
  return before + stored.toString('utf8', isLast ? end : end + 1, length);
}

/** By their text: objects that were made together have the same, and are changed together. */
const knownManagedFields = new GenerationalCache<string, ManagedFieldsEntry[]>(128 * 1024);

/** What {@link decodeWithoutManagedFields} leaves out. Shared with other readers: never change it. */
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

/** Where that member of the metadata begins, and what follows it. */
function findManagedFields(stored: Buffer): { readonly begin: number; readonly end: number } | undefined {
  let begin = stored.indexOf(metadataStart) + metadataStart.length;
  while (stored[begin] === quote) {
    const end = endOfMember(stored, begin);
    if (standsAt(stored, begin, managedFieldsName)) return { begin, end };
    begin = end + 1;
  }
  return undefined;
}

/** `at` is where its name begins; returns what follows its value. */
function endOfMember(json: Buffer, at: number): number {
  const begin = endOfString(json, at) + 2;
  return (standsAt(json, at, managedFieldsName) && endOfFlatList(json, begin)) || endOfValue(json, begin);
}

/**
 * Managed fields are half of a small object, and seldom have a bracket in them: a search finds their end sooner than reading does. A bracket before
 * `,"name":"` is in no string, since quotes in strings are escaped. Undefined: it is no such list.
 */
function endOfFlatList(json: Buffer, at: number): number | undefined {
  if (json[at] !== openingBracket) return undefined;
  const end = json.indexOf(closingBracket, at) + 1;
  return end > 0 && standsAt(json, end, nameStart) && json.lastIndexOf(openingBracket, end) === at ? end : undefined;
}

function standsAt(json: Buffer, at: number, part: Buffer): boolean {
  for (let index = 0; index < part.length; index++) if (json[at + index] !== part[index]) return false;
  return true;
}

function endOfMetadata(stored: Buffer): number {
  let at = stored.indexOf(metadataStart) + metadataStart.length;
  while (stored[at] === quote) {
    at = endOfMember(stored, at);
    if (stored[at] === comma) at++;
  }
  assert(stored[at] === closingBrace, 'stored bytes are no API object');
  return at + 1;
}

/** Only its `apiVersion`, `kind` and `metadata` without `managedFields`, with which stored bytes begin: what comes behind them is not looked at. */
export function decodeHead(bytes: Uint8Array, modRevision: Revision): KubernetesObject {
  const stored = asBuffer(bytes);
  const head = JSON.parse(`${textWithoutManagedFields(stored, endOfMetadata(stored))}}`) as KubernetesObject;
  head.metadata!.resourceVersion = String(modRevision);
  return head;
}

/** `at` is where it begins; returns what follows it. */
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

/** Where the closing quote is of the string that opens at `at`, or behind the end. */
function endOfString(json: Buffer, at: number): number {
  let next = at + 1;
  while (next < json.length && json[next] !== quote) next += json[next] === backslash ? 2 : 1;
  return next;
}

/** Members to set; those that are undefined stay as they are. */
type Members = Readonly<Record<string, unknown>>;

/**
 * Stored bytes with these members in `metadata` and `spec`, and with this `status`: as if the object were encoded anew, without reading the rest of it. For
 * kinds that have nothing else behind their metadata; undefined if the object has no `spec`.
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
  if (!standsAt(stored, metadataEnd, specStart)) return undefined;
  copyWith(stored, metadataEnd, specBegin, spec, parts);
  parts.push(Buffer.from(`,"status":${canonicalJson(status)}}`));
  return Buffer.concat(parts);
}

/** Adds to `parts` all from `from` to the end of the object whose members begin at `begin`; returns what follows that. */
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

/** Of a field, with the one whose name begins at `at`: those are ASCII letters. */
function compareName(name: string, stored: Buffer, at: number): number {
  for (let index = 0; index < name.length; index++) {
    const difference = name.charCodeAt(index) - stored[at + index]!;
    if (difference !== 0) return difference;
  }
  return stored[at + name.length] === quote ? 0 : -1;
}

/** The stored bytes with the resource version in place. */
export function withResourceVersion(bytes: Uint8Array, modRevision: Revision): Buffer {
  const stored = asBuffer(bytes);
  const target = Buffer.allocUnsafe(stored.length + maxResourceVersionBytes);
  return target.subarray(0, writeWithResourceVersion(target, 0, stored, modRevision));
}

/** What the resource version adds at most. */
export const maxResourceVersionBytes = Buffer.byteLength(`"resourceVersion":"${2n ** 64n}",`);

/** The same into `target` at `at`, which has room for it; returns where it ends. */
export function writeWithResourceVersion(target: Buffer, at: number, bytes: Uint8Array, modRevision: Revision): number {
  const stored = asBuffer(bytes);
  // Quotes inside JSON strings are escaped, so the first occurrence is the member itself.
  const start = stored.indexOf(metadataStart);
  assert(start > 0, 'stored bytes are no API object');
  const split = start + metadataStart.length;
  const separator = stored[split] === closingBrace ? '' : ',';
  let end = at + stored.copy(target, at, 0, split);
  end += target.write(`"resourceVersion":"${modRevision}"${separator}`, end, 'latin1');
  return end + stored.copy(target, end, split);
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
