/**
 * Splits a stored object (storage-codec.ts) for responses, such as tables, that include all metadata but few other
 * fields. The metadata stays text. The parsed part omits `managedFields`, often the larger part of an object, and the
 * spec members that the caller names.
 */
import { assert } from '../lib/assert.ts';
import type { KubernetesObject } from './types.ts';

export interface StoredParts {
  /** The metadata as JSON text, including the resource version if there is one. */
  readonly metadata: string;
  /** The object without `metadata.managedFields`, `metadata.resourceVersion` and the omitted spec members. */
  readonly object: KubernetesObject;
}

const metadataName = '"metadata":{';
/** The text that follows the metadata in most kinds. */
const specName = ',"spec":{';
const managedFields = ['managedFields'];
const quote = 0x22;
const backslash = 0x5c;
const comma = 0x2c;
const colon = 0x3a;
/** `[` and `{` differ in this bit only, and so do `]` and `}`. */
const curly = 0x20;
const opening = 0x7b;
const closing = 0x7d;

/**
 * Splits the stored bytes. `revision` is 0 for an object that was not written, which gets no resource version.
 * `omitted` names lists and objects in `spec` to skip.
 */
export function splitStored(bytes: Uint8Array, revision: number, omitted: readonly string[] = []): StoredParts {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString();
  const start = text.indexOf(metadataName) + metadataName.length;
  assert(start > metadataName.length, 'stored bytes are not an API object', { head: text.slice(0, 80) });
  const cuts: Cut[] = [];
  const end = endOfObject(text, start, managedFields, cuts);
  const inner = text.slice(start, end);
  const version = revision === 0 ? '' : `"resourceVersion":"${revision}"${inner === '' ? '' : ','}`;
  if (omitted.length > 0 && text.startsWith(specName, end + 1)) {
    endOfObject(text, end + 1 + specName.length, omitted, cuts);
  }
  return { metadata: `{${version}${inner}}`, object: JSON.parse(without(text, cuts)) as KubernetesObject };
}

interface Cut {
  readonly from: number;
  readonly to: number;
}

function without(text: string, cuts: readonly Cut[]): string {
  let rest = '';
  let at = 0;
  for (const { from, to } of cuts) {
    rest += text.slice(at, from);
    at = to;
  }
  return rest + text.slice(at);
}

/**
 * Returns the index of the closing brace of the object whose first member starts at `start`. Adds a cut, including one
 * comma, for each member in `names` whose value is a list or an object.
 */
function endOfObject(text: string, start: number, names: readonly string[], cuts: Cut[]): number {
  let depth = 1;
  let named = -1;
  for (let at = start; ; at++) {
    const code = text.charCodeAt(at);
    if (code === quote) {
      const end = endOfString(text, at);
      if (depth === 1 && text.charCodeAt(end + 1) === colon) named = isNamed(text, at, end, names) ? at : -1;
      at = end;
    } else if ((code | curly) === opening) depth++;
    else if ((code | curly) === closing) {
      depth--;
      if (depth === 0) return at;
      if (depth === 1 && named >= 0) {
        cuts.push(withComma(text, named, at + 1, cuts.at(-1)?.to ?? 0));
        named = -1;
      }
    }
  }
}

function isNamed(text: string, start: number, end: number, names: readonly string[]): boolean {
  return names.some((name) => name.length === end - start - 1 && text.startsWith(name, start + 1));
}

/**
 * Extends a cut by the preceding comma, or by the following one if no member remains before it. Earlier cuts end at
 * `taken`.
 */
function withComma(text: string, from: number, to: number, taken: number): Cut {
  if (from > taken && text.charCodeAt(from - 1) === comma) return { from: from - 1, to };
  return { from, to: text.charCodeAt(to) === comma ? to + 1 : to };
}

/** Returns the index of the string's closing quote. */
function endOfString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); ; at = text.indexOf('"', at + 1)) {
    assert(at > 0, 'stored bytes are not JSON', { head: text.slice(0, 80) });
    let before = at - 1;
    while (text.charCodeAt(before) === backslash) before--;
    if ((at - before) % 2 === 1) return at;
  }
}
