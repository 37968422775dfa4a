/**
 * go-yaml, and therefore kubectl, lets a quoted scalar continue on the next line at any column. The `yaml` package ends
 * it at an unindented line. Generated CRDs often contain such scalars.
 */
import type { YAMLParseError } from 'yaml';

/**
 * Returns the text with the scalar's continuation lines indented, or undefined if the error has another cause or the
 * scalar is never closed.
 */
export function indentWrapped(text: string, { code, message, pos: [end] }: YAMLParseError): string | undefined {
  const quote = /^Missing closing (['"])quote/.exec(message)?.[1];
  if (code !== 'MISSING_CHAR' || quote === undefined) return undefined;
  const start = opening(text, quote, end);
  const last = closing(text, quote, end);
  if (start < 0 || last < 0) return undefined;
  const column = start - text.lastIndexOf('\n', start);
  const wrapped = text.slice(start, last).replace(/\n[ \t]*/g, `\n${' '.repeat(column)}`);
  return text.slice(0, start) + wrapped + text.slice(last);
}

/** Finds the opening quote of the scalar that is still unclosed at `end`. */
function opening(text: string, quote: string, end: number): number {
  let at = text.lastIndexOf(quote, end - 1);
  while (at > 0) {
    const isPair = quote === "'" && text[at - 1] === "'";
    const isEscaped = quote === '"' && text[at - 1] === '\\';
    if (!isPair && !isEscaped) return at;
    at = text.lastIndexOf(quote, at - 2);
  }
  return at;
}

function closing(text: string, quote: string, end: number): number {
  for (let at = end; at < text.length; at++) {
    const isPair = quote === "'" && text.startsWith("''", at);
    const isEscaped = quote === '"' && text[at] === '\\';
    if (isPair || isEscaped) at++;
    else if (text[at] === quote) return at;
  }
  return -1;
}
