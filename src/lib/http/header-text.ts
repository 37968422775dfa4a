/**
 * Converts the text encoding of HTTP headers. Go programs such as Kubernetes use UTF-8, while Node.js treats each byte
 * as one character. Pure.
 */

/** Decodes a received header value. Invalid UTF-8 becomes U+FFFD. */
export function readHeaderText(received: string): string {
  return isAscii(received) ? received : Buffer.from(received, 'latin1').toString('utf8');
}

/** Encodes a header value for sending. */
export function writeHeaderText(text: string): string {
  return isAscii(text) ? text : Buffer.from(text, 'utf8').toString('latin1');
}

/**
 * Returns each header's values separately, keyed by lower-case name. The `headers` object of Node.js joins the values
 * of most headers with commas, which is ambiguous if a value contains a comma.
 */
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
