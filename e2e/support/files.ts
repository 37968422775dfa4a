/** Helpers that find members' files and simulate disk corruption. */
import { globSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Flips one bit. The default offset is a quarter into the file, where a table file of the store holds data. */
export function flipBit(file: string, at = Math.floor(statSync(file).size / 4)): void {
  const bytes = readFileSync(file);
  bytes[at]! ^= 4;
  writeFileSync(file, bytes);
}

/**
 * Lists all paths under a directory that is in use. A recursive `readdir` would fail if a subdirectory were removed
 * meanwhile.
 */
export function pathsBelow(folder: string): string[] {
  // Throws for a missing directory, which must not look empty.
  statSync(folder);
  return globSync('**/*', { cwd: folder });
}

/** Returns the files in a directory whose names match. Throws if there are none. */
export function matchingFiles(folder: string, pattern: RegExp): string[] {
  const names = readdirSync(folder);
  const files = names.filter((name) => pattern.test(name)).map((name) => join(folder, name));
  if (files.length === 0) throw new Error(`no file in ${folder} matches ${pattern}: ${names.join(', ')}`);
  return files;
}
