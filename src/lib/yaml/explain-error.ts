/** Explains YAML errors that are hard to see, typically in text copied from a web page or a chat. */

const unseen = /[\u00a0\u1680\u2000-\u200d\u202f\u205f\u2060\u3000]/;

/** Returns undefined if no such cause is found; the parser's own message then applies. */
export function explainError(text: string): string | undefined {
  for (const [index, line] of text.split('\n').entries()) {
    if (line.startsWith('```'))
      return `line ${index + 1} is a Markdown code fence: remove the opening and closing fences`;
    // Check only where spaces are significant: in the indentation, and after a dash or key.
    const found = /^[\s-]*(?:[\w./-]+:)?/.exec(line)![0].length;
    const near = line.slice(0, found + 1);
    const character = unseen.exec(near)?.[0];
    if (character !== undefined) {
      const code = character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
      return `line ${index + 1} has an invisible character that is not a plain space (U+${code}): replace it with a space`;
    }
  }
  return undefined;
}
