/** Writes YAML that kubectl reads back as the same values, by quoting strings that it would read as another type. */
import { Document, isScalar, visit } from 'yaml';
import { staysText } from './resolve-scalar.ts';

/**
 * Characters that must be escaped. kubectl reads YAML 1.1, where U+0085, U+2028 and U+2029 are line breaks, and it
 * rejects the other characters listed here. The `yaml` package writes them all unescaped.
 */
const needsEscape = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;

export function writeYaml(value: unknown, layout: { indentSeq?: boolean; lineWidth?: number } = {}): string {
  const document = new Document(value, { aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_, node) {
      if (!isScalar(node) || typeof node.value !== 'string') return;
      if (needsQuotes(node.value)) node.type = 'QUOTE_DOUBLE';
    },
  });
  // By default, as in Kubernetes, do not indent lists under their key, and do not fold long lines.
  const text = document.toString({
    indentSeq: false,
    lineWidth: 0,
    doubleQuotedMinMultiLineLength: Number.POSITIVE_INFINITY,
    ...layout,
  });
  // Escaping in the output is safe, because every string with these characters was double-quoted above.
  return text.replace(needsEscape, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

function needsQuotes(text: string): boolean {
  if (text.search(needsEscape) >= 0) return true;
  // Quotes a multi-line string that begins with white space, because kubectl and the `yaml` package disagree about the
  // indentation of such a block.
  return text.includes('\n') ? /^\s/.test(text) : !staysText(text);
}
