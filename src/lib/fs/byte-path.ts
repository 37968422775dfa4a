/**
 * A path as a string or as raw bytes. File names on Linux are bytes, and a name that is not UTF-8 does not survive
 * conversion to a string.
 */

export type BytePath = string | Buffer;

export function joinBytes(directory: BytePath, name: BytePath): Buffer {
  return Buffer.concat([directory, '/', name].map((part) => (typeof part === 'string' ? Buffer.from(part) : part)));
}
