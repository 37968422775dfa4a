/**
 * Reads one variable from an env file (`fileKeyRef`) with lines of the form `NAME='value'`. The single-quoted value is
 * literal and may span lines. Blank lines and `#` comments are skipped. A space after `=` means an empty value, as in a
 * shell. Pure.
 */

/**
 * Returns the value of the first line that sets `key`, or undefined if there is none or the value is empty.
 * @throws Error that names the first invalid line, unless `key` is found before it
 */
export function envFileValue(text: string, key: string): string | undefined {
  const lines = text.split('\n').map((line) => line.replace(/\r$/, ''));
  for (let i = 0; i < lines.length; i++) {
    const line = lines[i]!.replace(/^[ \t]+/, '');
    if (line === '' || line.startsWith('#')) continue;
    const [, name, rest] = /^([^=]*)=(.*)$/.exec(line) ?? [];
    if (name === undefined || rest === undefined) throw invalid(i, "expected NAME='value', but found no '='");
    if (name === '' || /[ \t]$/.test(name)) throw invalid(i, "expected a name directly before '='");
    if (rest === '' || /^[ \t]/.test(rest)) {
      if (rest === '') throw invalid(i, 'the value must be in single quotes');
      if (name === key) return undefined;
      continue;
    }
    if (!rest.startsWith("'")) throw invalid(i, 'the value must be in single quotes');
    const first = i;
    let open = rest.slice(1);
    const parts: string[] = [];
    while (!open.includes("'")) {
      parts.push(open);
      i++;
      if (i >= lines.length) throw invalid(first, 'the quote is not closed');
      open = lines[i]!;
    }
    const end = open.indexOf("'");
    if (!/^[ \t]*(#.*)?$/.test(open.slice(end + 1))) throw invalid(i, 'unexpected text after the closing quote');
    parts.push(open.slice(0, end));
    if (name === key) return parts.join('\n') || undefined;
  }
  return undefined;
}

function invalid(index: number, why: string): Error {
  return new Error(`couldn't parse env file: line ${index + 1}: ${why}`);
}
