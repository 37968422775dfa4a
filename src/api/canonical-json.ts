/**
 * JSON text that depends on an object's content only, not on how it was built: keys in code-unit order, no white space,
 * `undefined` left out. Equal objects give equal bytes, so that a write that changes nothing can be recognised.
 */
import { sortFew } from '../lib/sort-few.ts';

/** Caches quoted member names with their colon, because most objects use the same names. */
const knownNames = new Map<string, string>();
const maxKnownNames = 4_096;
const maxKnownLength = 64;

/** A placeholder for a value whose canonical text is already known. */
export class KnownJson {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Like `JSON.stringify`, but with sorted keys. At the top level, the keys in `leading` come first, in that order. */
export function canonicalJson(value: unknown, leading: readonly string[] = []): string {
  if (value === null || typeof value !== 'object') return JSON.stringify(value) ?? 'null';
  if (Array.isArray(value)) {
    let text = '[';
    for (let index = 0; index < value.length; index++) text += (index > 0 ? ',' : '') + canonicalJson(value[index]);
    return `${text}]`;
  }
  if (value instanceof KnownJson) return value.text;
  const record = value as Record<string, unknown>;
  const keys = sortedKeys(record);
  if (keys.length === 0) return '{}';
  const ordered = leading.length === 0 ? keys : [...leading, ...keys.filter((key) => !leading.includes(key))];
  let text = '{';
  for (const key of ordered) {
    const inner = record[key];
    if (inner === undefined) continue;
    if (text.length > 1) text += ',';
    text += nameOf(key) + canonicalJson(inner);
  }
  return `${text}}`;
}

/**
 * Returns the keys in code-unit order. Skips the sort if they are already in order, as is usual in objects parsed from
 * canonical text.
 */
export function sortedKeys(record: object): string[] {
  const keys = Object.keys(record);
  for (let index = 1; index < keys.length; index++)
    if (keys[index - 1]! > keys[index]!) return sortFew(keys, byCodeUnits);
  return keys;
}

const byCodeUnits = (a: string, b: string) => (a < b ? -1 : a > b ? 1 : 0);

function nameOf(key: string): string {
  const known = knownNames.get(key);
  if (known !== undefined) return known;
  const name = `${JSON.stringify(key)}:`;
  if (knownNames.size < maxKnownNames && key.length <= maxKnownLength) knownNames.set(key, name);
  return name;
}
