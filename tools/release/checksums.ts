/** A release's SHA256SUMS, in the format of `sha256sum`. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFileSync } from '../../src/lib/fs/durable-file.ts';

export const checksumFile = 'SHA256SUMS';

export const sha256 = (content: Uint8Array): string => createHash('sha256').update(content).digest('hex');

/** Writes the checksums of all files in `directory`, and returns their number. */
export function writeChecksums(directory: string): number {
  const files = readdirSync(directory).sort();
  const lines = files.map((file) => `${sha256(readFileSync(join(directory, file)))}  ${file}\n`);
  replaceFileSync(join(directory, checksumFile), lines.join(''), 0o644);
  return lines.length;
}

/** Returns the names of the files that the checksums cover. @throws Error if one is missing or differs */
export function verifyChecksums(directory: string): string[] {
  const list = join(directory, checksumFile);
  const lines = readFileSync(list, 'utf8').trimEnd().split('\n');
  return lines.map((line) => {
    const [, sum, file] = /^([0-9a-f]{64}) {2}([^/]+)$/.exec(line) ?? [];
    if (file === undefined) throw new Error(`${list} has an invalid line: "${line}"`);
    if (sha256(readFileSync(join(directory, file))) !== sum)
      throw new Error(`${join(directory, file)} does not match ${checksumFile}: build the release again`);
    return file;
  });
}
