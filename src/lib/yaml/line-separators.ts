/**
 * kubectl reads and writes YAML 1.1, where U+2028 and U+2029 end a line but also stay in the value. The `yaml` package
 * treats them as ordinary characters. It is therefore given the text with line feeds in their place, and the scalars
 * that contained a separator are corrected afterwards.
 */
import { type Document, parse, type Scalar, visit } from 'yaml';

const separators = /[\u2028\u2029]/g;
const lineBreaks = /[\n\u2028\u2029]/g;

export function withLineFeeds(text: string): string {
  // Indents a closing quote that follows a separator. kubectl does not indent it, but the `yaml` package requires that.
  const indented = text.replace(/(?<=[\u2028\u2029])'(?=\r?\n|$)/g, (quote, at: number) => {
    return ' '.repeat(at - text.lastIndexOf('\n', at)) + quote;
  });
  return indented.replace(separators, '\n');
}

/**
 * Puts the separators back into the scalars of `documents`. `parsed` is `withLineFeeds(original)`, perhaps with more
 * indentation. Returns false if a folded scalar contains a separator; that cannot be corrected, and kubectl never
 * writes it.
 */
export function restoreSeparators(documents: readonly Document[], parsed: string, original: string): boolean {
  const restored = replaceLineFeeds(parsed, original);
  let isComplete = true;
  for (const document of documents) {
    visit(document, {
      Scalar(_, scalar) {
        const source = restored.slice(scalar.range?.[0] ?? 0, scalar.range?.[1] ?? 0);
        if (typeof scalar.value !== 'string' || source.search(separators) < 0) return;
        if (scalar.type === 'BLOCK_FOLDED') isComplete = false;
        else scalar.value = correctedValue(scalar as Scalar<string>, source);
      },
    });
  }
  return isComplete;
}

function correctedValue({ type, value }: Scalar<string>, source: string): string {
  if (type === 'BLOCK_LITERAL') return replaceLineFeeds(value, source.slice(source.search(lineBreaks) + 1));
  // Between double quotes, an unescaped separator is kept as an ordinary character, as in JSON. kubectl always escapes
  // it there.
  if (type === 'QUOTE_DOUBLE') return parse(source, { schema: 'failsafe' });
  const text = type === 'QUOTE_SINGLE' ? source.slice(1, -1).replaceAll("''", "'") : source;
  return text.replace(/[ \t\r\n\u2028\u2029]+/g, (space) => {
    const breaks = space.match(lineBreaks)?.join('');
    if (breaks === undefined) return space;
    return breaks.startsWith('\n') ? breaks.slice(1) || ' ' : breaks;
  });
}

/** Replaces the nth line feed of `text` with the nth line break of `model`. */
function replaceLineFeeds(text: string, model: string): string {
  const breaks = model.matchAll(lineBreaks);
  return text.replace(/\n/g, () => breaks.next().value?.[0] ?? '\n');
}
