/** Parses logfmt lines such as `level=info msg="it runs" took=3ms ready`. Pure. */
import { withoutColors } from './colors.ts';
import { inReleasedShape } from './released-shape.ts';

interface Logfmt {
  fields: Record<string, string | string[] | boolean>;
  rest: string;
}

/**
 * Returns undefined for a line that has no `name=value` pair, or has an empty name or an unterminated quote. A repeated
 * name gets a list of values. If exactly one word has no value and is not already a name, it becomes a field set to
 * `true`; otherwise such words are treated as prose and returned as `rest`.
 */
export function readLogfmt(line: string): Logfmt | undefined {
  const text = withoutColors(line);
  const found = new Map<string, string | string[]>();
  const words: string[] = [];
  let at = 0;
  while (at < text.length) {
    if (text.charCodeAt(at) <= 0x20) {
      at++;
      continue;
    }
    const start = at;
    while (at < text.length && text[at] !== '=' && text.charCodeAt(at) > 0x20) at++;
    const name = text.slice(start, at);
    if (text[at] !== '=') {
      words.push(name);
      continue;
    }
    if (name === '') return undefined;
    const value = text[at + 1] === '"' ? quoted(text, at + 1) : plain(text, at + 1);
    if (!value) return undefined;
    const before = found.get(name);
    if (Array.isArray(before)) before.push(value.text);
    else found.set(name, before === undefined ? value.text : [before, value.text]);
    at = value.end;
  }
  if (found.size === 0) return undefined;
  const fields = Object.fromEntries(found);
  if (words.length === 1 && !found.has(words[0]!)) return { fields: { ...fields, [words[0]!]: true }, rest: '' };
  return { fields, rest: words.join(' ') };
}

interface Value {
  readonly text: string;
  readonly end: number;
}

function plain(text: string, start: number): Value {
  let end = start;
  while (end < text.length && text.charCodeAt(end) > 0x20) end++;
  return { text: text.slice(start, end), end };
}

/**
 * Reads a quoted value as JSON, which matches Go's quoting for almost all characters. If that fails, its escapes are
 * left as written. Returns undefined if it is unterminated.
 */
function quoted(text: string, start: number): Value | undefined {
  let end = start + 1;
  while (end < text.length && text[end] !== '"') end += text[end] === '\\' ? 2 : 1;
  if (end >= text.length) return undefined;
  const inner = text.slice(start + 1, end);
  if (!inner.includes('\\')) return { text: inner, end: end + 1 };
  try {
    return { text: JSON.parse(`"${inner}"`) as string, end: end + 1 };
  } catch {
    return { text: inner, end: end + 1 };
  }
}

/** @deprecated Use {@link readLogfmt}. This result also has the last value of each field, and `true` for each word. */
export function parseLogfmt(line: string): (Logfmt & Record<string, string | boolean>) | undefined {
  const parsed = readLogfmt(line);
  if (!parsed) return undefined;
  const words = parsed.rest === '' ? [] : parsed.rest.split(' ').map((word) => [word, true] as const);
  const last = Object.entries(parsed.fields).map(([name, found]) => [
    name,
    Array.isArray(found) ? found.at(-1)! : found,
  ]);
  return inReleasedShape<Logfmt, Record<string, string | boolean>>(
    parsed,
    Object.fromEntries([...last, ...words.filter(([word]) => !Object.hasOwn(parsed.fields, word))]),
  );
}
