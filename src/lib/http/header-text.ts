/**
 * Text in HTTP headers. Go's programs, and so Kubernetes, send and read the bytes of UTF-8; Node.js takes each byte for a character. Pure.
 */

/** What a header that was received says. Bytes that are no UTF-8 become U+FFFD, which is part of nobody's name. */
export function readHeaderText(received: string): string {
  return isAscii(received) ? received : Buffer.from(received, 'latin1').toString('utf8');
}

/** For a header that is sent. */
export function writeHeaderText(text: string): string {
  return isAscii(text) ? text : Buffer.from(text, 'utf8').toString('latin1');
}

/** Every value of each header by itself, as the client sent it: `headers` of Node.js joins them with commas, which values may have. */
export function headerValues(rawHeaders: readonly string[]): ReadonlyMap<string, readonly string[]> {
  const found = new Map<string, string[]>();
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]!.toLowerCase();
    const value = readHeaderText(rawHeaders[at + 1]!);
    const values = found.get(name);
    if (values) values.push(value);
    else found.set(name, [value]);
  }
  return found;
}

function isAscii(text: string): boolean {
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) > 0x7e) return false;
  return true;
}
