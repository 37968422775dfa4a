/**
 * Parses JSON that may contain comments and trailing commas. Syntax errors are reported with their line and likely
 * cause.
 */

/** @throws Error with line and column */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    const plain = blankExtras(text);
    try {
      return JSON.parse(plain);
    } catch (error) {
      throw new Error(explain(plain), { cause: error });
    }
  }
}

/** Matches a string, a comment, whitespace, or any other single character. */
const tokens = /"(?:[^"\\\n]|\\.)*"|\/\/[^\n]*|#[^\n]*|\/\*[\s\S]*?\*\/|\s+|[\s\S]/g;

/**
 * Replaces comments (`//`, `#` and block comments), trailing commas and unusual whitespace with spaces, which preserves
 * positions.
 */
function blankExtras(text: string): string {
  const out = [...text.matchAll(tokens)].map(([token]) => {
    if (token.startsWith('"')) return token;
    if (/^(?:#|\/[/*])/.test(token)) return token.replace(/[^\n]/g, ' ');
    return token.replace(/[^\S\n]/g, ' ');
  });
  let next = '';
  for (let index = out.length - 1; index >= 0; index--) {
    const token = out[index]!;
    if (token === ',' && (next === '}' || next === ']')) out[index] = ' ';
    if (token.trim() !== '') next = token;
  }
  return out.join('');
}

function explain(text: string): string {
  const at = firstWrong(text);
  const before = text.slice(0, at).split('\n');
  return `line ${before.length}, column ${before.at(-1)!.length + 1}: ${cause(text, at)}`;
}

const space = /\s*/y;
const string = /"(?:[^"\\\p{Cc}]|\\(?:["\\/bfnrt]|u[\da-fA-F]{4}))*"/uy;
const simple = /(?:-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null)(?![\w.+-])/y;

/** Returns the offset of the first syntax error. V8's own message does not always include it. */
function firstWrong(text: string): number {
  let at = 0;
  const skip = (pattern: RegExp): boolean => {
    pattern.lastIndex = at;
    const found = pattern.test(text);
    if (found) at = pattern.lastIndex;
    return found;
  };
  const take = (character: string): boolean => {
    skip(space);
    if (text[at] !== character) return false;
    at++;
    return true;
  };
  const members = (end: string, member: () => boolean): boolean => {
    if (take(end)) return true;
    do if (!member()) return false;
    while (take(','));
    return take(end);
  };
  const name = (): boolean => {
    skip(space);
    return skip(string);
  };
  const value = (): boolean => {
    if (take('{')) return members('}', () => name() && take(':') && value());
    if (take('[')) return members(']', value);
    return skip(string) || skip(simple);
  };
  if (value()) skip(space);
  return at;
}

function cause(text: string, at: number): string {
  const character = text[at];
  if (text.trim() === '') return 'the file is empty or has only comments';
  if (character === undefined) return 'the file ends too early: a bracket is not closed';
  if (/[\u2018-\u201f\u00ab\u00bb]/.test(character))
    return `typographic quotation marks (${character}) are not allowed: use straight double quotes (")`;
  if (character === "'") return 'strings must be in double quotes (")';
  if (/^\s*[\w.-]+\s*:/.test(text)) return 'the file looks like YAML, but must be JSON, beginning with {';
  const rest = text.slice(at);
  if (/^"[^"\n]*(?:\n|$)/.test(rest)) return 'a string has no closing quote (")';
  if (/^"(?:[^"\\\n]|\\.)*\\[^"\\/bfnrtu]/.test(rest))
    return 'a string has an unescaped backslash: write \\\\ instead of \\';
  if (/^["{[]/.test(rest)) return `${character} is not expected here: check for a missing comma or colon before it`;
  const word = /^[\w$.+-]+/.exec(rest)?.[0];
  if (word)
    return `${word} is not expected here: check for a missing comma or colon, or for a name or string without double quotes (")`;
  return `${JSON.stringify(character)} is not expected here`;
}
