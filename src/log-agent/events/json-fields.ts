/** Parses a JSON line into fields, in a form that every encoder can write without loss. Pure. */
import type { FieldValue } from '../record.ts';
import { type Fields, isObject } from './field-paths.ts';

/** Values nested deeper than this stay JSON text, because encoders, rules and receivers recurse. */
const maxDepth = 32;
/** A double keeps at most this many significant digits. */
const maxDigits = 17;
const longNumber = /[\d.]{19}/;
const nameEnds = /"\s*:/g;
const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[^\s"[\]{},:]+/g;

/**
 * Integers outside the safe range, and other numbers that are too large or too precise for a double, become strings. A
 * repeated key gets a list of its values. Returns undefined if the text is not a JSON object.
 */
export function parseJsonFields(line: string): Fields | undefined {
  const text = line.charCodeAt(0) === 0xfeff ? line.slice(1) : line;
  const start = text.charCodeAt(0);
  if (start !== 0x7b && start !== 0x20 && start !== 0x09) return undefined;
  try {
    const value = JSON.parse(text);
    if (!isObject(value)) return undefined;
    const isExact = countNames(value, 1) === countMatches(text, nameEnds) && !longNumber.test(text);
    return isExact ? value : parseExactly(text);
  } catch {
    return undefined;
  }
}

/**
 * Counts the object keys at all levels. Returns NaN if the value is too deep or has a number beyond the range of safe
 * integers.
 */
function countNames(value: FieldValue, depth: number): number {
  if (typeof value === 'number') return Math.abs(value) <= Number.MAX_SAFE_INTEGER ? 0 : Number.NaN;
  if (typeof value !== 'object' || value === null) return 0;
  if (depth > maxDepth) return Number.NaN;
  const values = Object.values(value);
  let count = Array.isArray(value) ? 0 : values.length;
  for (const inner of values) count += countNames(inner, depth + 1);
  return count;
}

function countMatches(text: string, pattern: RegExp): number {
  let count = 0;
  while (pattern.test(text)) count++;
  return count;
}

/** Parses a valid JSON object without losing digits or repeated keys. This is slower than `JSON.parse`. */
function parseExactly(text: string): Fields {
  const found = text.matchAll(tokens);
  const next = (): RegExpExecArray => found.next().value!;
  const textFrom = (start: number): string => {
    for (let open = 1; ; ) {
      const { 0: token, index } = next();
      if (token === '[' || token === '{') open++;
      else if ((token === ']' || token === '}') && --open === 0) return text.slice(start, index + 1);
    }
  };
  const read = ({ 0: token, index }: RegExpExecArray, depth: number): FieldValue => {
    if (token !== '[' && token !== '{') return scalarOf(token);
    if (depth > maxDepth) return textFrom(index);
    const items: FieldValue[] = [];
    for (let item = next(); item[0] !== ']' && item[0] !== '}'; item = next()) items.push(read(item, depth + 1));
    return token === '[' ? items : objectOf(items);
  };
  return read(next(), 1) as Fields;
}

/** `items` alternates between names and values. */
function objectOf(items: readonly FieldValue[]): Fields {
  const byName = new Map<string, FieldValue[]>();
  for (let at = 0; at < items.length; at += 2) {
    const name = items[at] as string;
    const values = byName.get(name) ?? [];
    values.push(items[at + 1]!);
    byName.set(name, values);
  }
  return Object.fromEntries([...byName].map(([name, values]) => [name, values.length === 1 ? values[0]! : values]));
}

function scalarOf(token: string): FieldValue {
  const value = JSON.parse(token) as FieldValue;
  if (typeof value !== 'number') return value;
  if (/^-?\d+$/.test(token)) return Number.isSafeInteger(value) ? value : token;
  const digits = token.replace(/[eE].*|\D/g, '');
  const first = digits.search(/[1-9]/);
  const isTooPrecise = first >= 0 && /[1-9]/.test(digits.slice(first + maxDigits));
  return Number.isFinite(value) && !isTooPrecise ? value : token;
}
