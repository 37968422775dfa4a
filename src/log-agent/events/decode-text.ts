/** Decodes the bytes of a log line. Pure. */
import { isUtf8 } from 'node:buffer';

/** Well-formed multi-byte UTF-8 sequences (Unicode, table 3-7), in a Latin-1 string. */
const sequences =
  /(?:[\xc2-\xdf]|\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf]/g;

/**
 * Decodes UTF-8. A byte that is not part of a valid sequence is read as Latin-1, because replacing it with U+FFFD would
 * lose its value.
 */
export function decodeText(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  return bytes.toString('latin1').replace(sequences, (sequence) => Buffer.from(sequence, 'latin1').toString());
}
