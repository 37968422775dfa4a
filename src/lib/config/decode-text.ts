/**
 * Decodes a text file: UTF-8 with or without a byte-order mark, or UTF-16, which Windows tools still write. Other
 * encodings are rejected rather than guessed.
 */

/** @throws Error that names the first line with invalid UTF-8 */
export function decodeText(bytes: Uint8Array): string {
  const utf16 = utf16Of(bytes);
  if (utf16) return new TextDecoder(utf16).decode(bytes);
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    const line = firstBrokenLine(bytes);
    throw new Error(`line ${line} has characters that are not valid UTF-8: save the file as UTF-8`);
  }
}

/** Detects UTF-16 by its byte-order mark, or by the zero byte of an initial ASCII character. */
function utf16Of([first, second]: Uint8Array): 'utf-16le' | 'utf-16be' | undefined {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return undefined;
}

function firstBrokenLine(bytes: Uint8Array): number {
  const text = new TextDecoder('utf-8').decode(bytes);
  return text.slice(0, text.indexOf('\ufffd')).split('\n').length;
}
