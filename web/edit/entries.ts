/**
 * Edits ConfigMaps and Secrets key by key. Unedited values are kept byte for byte, and binary values are not shown as
 * text.
 */
import type { KubernetesObject } from '../api/object.ts';

export interface Entry {
  readonly key: string;
  /** Undefined for a binary value. */
  readonly text: string | undefined;
  readonly bytes: number;
  /** The value as stored in the object: text or Base64. */
  readonly raw: string;
  readonly field: 'data' | 'binaryData';
}

interface Data {
  readonly data?: Readonly<Record<string, string>>;
  readonly binaryData?: Readonly<Record<string, string>>;
}

export function entriesOf(object: KubernetesObject, isSecret: boolean): Entry[] {
  const { data = {}, binaryData = {} } = object as Data;
  const plain = Object.entries(data).map(([key, raw]): Entry => {
    if (isSecret) return { key, raw, field: 'data', ...readBase64(raw) };
    return { key, raw, field: 'data', text: raw, bytes: new TextEncoder().encode(raw).length };
  });
  const binary = Object.entries(binaryData).map(
    ([key, raw]): Entry => ({ key, raw, field: 'binaryData', text: undefined, bytes: fromBase64(raw).length }),
  );
  return [...plain, ...binary].sort((a, b) => (a.key < b.key ? -1 : 1));
}

/** The new value of a key, or undefined to remove the key. */
export type Edit = { readonly text: string } | { readonly bytes: Uint8Array } | undefined;
/** The edits, keyed by the data key that they change. */
export type Edits = ReadonlyMap<string, Edit>;

export function withEdits(object: KubernetesObject, isSecret: boolean, edits: Edits): KubernetesObject {
  const { data, binaryData, ...rest } = object as KubernetesObject & Data;
  const next = { data: { ...data }, binaryData: { ...binaryData } };
  for (const [key, edit] of edits) {
    const before = next.data[key];
    delete next.data[key];
    delete next.binaryData[key];
    if (!edit) continue;
    if ('bytes' in edit) {
      next[isSecret ? 'data' : 'binaryData'][key] = toBase64(edit.bytes);
      continue;
    }
    const old = before !== undefined && isSecret ? readBase64(before).text : before;
    const text = withLineEndsOf(old ?? '', edit.text);
    next.data[key] = isSecret ? toBase64(new TextEncoder().encode(text)) : text;
  }
  const filled = Object.entries(next).filter(([name, values]) => name in object || Object.keys(values).length > 0);
  return { ...rest, ...Object.fromEntries(filled) };
}

/** Restores CRLF line endings if the original had only those, because a textarea converts them to line feeds. */
function withLineEndsOf(before: string, text: string): string {
  return /\r\n/.test(before) && !/[^\r]\n/.test(before) ? text.replace(/\r?\n/g, '\r\n') : text;
}

function readBase64(raw: string): Pick<Entry, 'text' | 'bytes'> {
  const bytes = fromBase64(raw);
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
    // biome-ignore lint/suspicious/noControlCharactersInRegex: that is what tells text from other bytes
    return { text: /[\0-\x08\x0e-\x1f]/.test(text) ? undefined : text, bytes: bytes.length };
  } catch {
    return { text: undefined, bytes: bytes.length };
  }
}

export function fromBase64(text: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

export function toBase64(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return btoa(text);
}
