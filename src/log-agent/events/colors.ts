/** Terminal color codes (ANSI SGR) in log lines. Pure. */
const escapeCharacter = '\x1b';
const colorCodes = new RegExp(`${escapeCharacter}\\[[\\d;:]*m`, 'g');

export function withoutColors(text: string): string {
  return text.includes(escapeCharacter) ? text.replace(colorCodes, '') : text;
}
