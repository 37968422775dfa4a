/** The fields of a JSON line, in a form that every encoder can write without loss. Pure. */
import type { FieldValue } from '../record.ts';
import { type Fields, isObject } from './field-paths.ts';

/** Encoders, rules and receivers recurse. What is nested deeper stays JSON text. */
const maxDepth = 32;
const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|-?\d[\d.eE+-]*/g;

/** Integers beyond 2^53 become strings. Undefined: the text is no JSON object. */
export function parseJsonFields(text: string): Fields | undefined {
  const start = text.charCodeAt(0);
  if (start !== 0x7b && start !== 0x20 && start !== 0x09) return undefined;
  try {
    const value = JSON.parse(text);
    if (!isObject(value)) return undefined;
    return isWithinLimits(value, 1) ? value : JSON.parse(quoteExcess(text));
  } catch {
    return undefined;
  }
}

function isWithinLimits(value: FieldValue, depth: number): boolean {
  if (typeof value === 'number') return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value !== 'object' || value === null) return true;
  return depth <= maxDepth && Object.values(value).every((inner) => isWithinLimits(inner, depth + 1));
}

/** `text` is valid JSON. */
function quoteExcess(text: string): string {
  let result = '';
  let copied = 0;
  const quote = (start: number, end: number) => {
    result += text.slice(copied, start) + JSON.stringify(text.slice(start, end));
    copied = end;
  };
  let depth = 0;
  let deepStart = 0;
  for (const { 0: token, index } of text.matchAll(tokens)) {
    if (token === '[' || token === '{') {
      if (depth++ === maxDepth) deepStart = index;
    } else if (token === ']' || token === '}') {
      if (--depth === maxDepth) quote(deepStart, index + 1);
    } else if (depth <= maxDepth && /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)))
      quote(index, index + token.length);
  }
  return result + text.slice(copied);
}
