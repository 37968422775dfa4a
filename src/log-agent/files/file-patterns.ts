/** Patterns in `nodeFiles`: `*` and `?` in the last part of a path. Pure. */
import { basename, dirname, join } from 'node:path';

const compressed = /\.(?:gz|xz|zst|bz2|lz4|zip|Z)$/;
const rotationSuffix = /(?:\.\d+|-\d{8,})+$/;
const timeBeforeExtension = /-[\dTZ.:-]+(\.[^.]+)$/;

export function isPattern(path: string): boolean {
  return /[*?]/.test(path);
}

export function matchesPattern(pattern: string, path: string): boolean {
  if (!isPattern(pattern)) return pattern === path;
  return join(dirname(pattern), basename(path)) === path && matchesName(basename(pattern), basename(path));
}

/**
 * Returns the paths that the pattern matches among the `names` in its directory. A rotated file maps to its original
 * name.
 */
export function expandPattern(pattern: string, names: readonly string[]): string[] {
  const wanted = basename(pattern);
  const found = new Set<string>();
  for (const name of names.filter((one) => !compressed.test(one))) {
    const match = [name.replace(rotationSuffix, ''), name].find((one) => one !== '' && matchesName(wanted, one));
    if (match !== undefined) found.add(match);
  }
  const isRotated = (name: string) =>
    timeBeforeExtension.test(name) && found.has(name.replace(timeBeforeExtension, '$1'));
  return [...found].filter((name) => !isRotated(name)).map((name) => join(dirname(pattern), name));
}

/**
 * Whether the name matches the pattern. It backtracks only to the last `*`, so that no pattern takes exponential time.
 */
function matchesName(pattern: string, name: string): boolean {
  let [at, star, resume] = [0, -1, 0];
  for (let index = 0; index < name.length; ) {
    if (pattern[at] === '*') [star, resume] = [at++, index];
    else if (pattern[at] === '?' || pattern[at] === name[index]) [at, index] = [at + 1, index + 1];
    else if (star >= 0) [at, index] = [star + 1, ++resume];
    else return false;
  }
  return /^\**$/.test(pattern.slice(at));
}
