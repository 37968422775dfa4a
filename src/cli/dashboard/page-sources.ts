/** Locates the dashboard's sources and its build, and checks whether the build is current. */
import { createHash } from 'node:crypto';
import { existsSync, globSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { BuiltPages } from '../../apiserver/dashboard/pages.ts';
import { isFromNpm, repositoryRoot } from '../host/program-paths.ts';

/**
 * An npm installation may be read-only. There `repositoryRoot` is a directory in the user's cache with links to the
 * installation, so the build goes next to the links. `readPages` looks in both places.
 */
export const builtFile: string = join(
  repositoryRoot,
  isFromNpm ? 'dashboard.json' : 'src/apiserver/dashboard/pages.json',
);

const inputs = ['package.json', 'web/**/*.{ts,tsx,css,html}', 'src/lib/yaml/*.ts', 'src/cli/dashboard/build-pages.ts'];

/** The directory that contains `web/`, with links resolved. */
export function sourceRoot(): string {
  return dirname(realpathSync(join(repositoryRoot, 'package.json')));
}

/** False in a built package, which has the dashboard inside its program. */
export function hasSources(): boolean {
  return existsSync(join(repositoryRoot, 'package.json')) && existsSync(join(sourceRoot(), 'web/main.tsx'));
}

/**
 * Hashes the names and content of the dashboard's sources. Modification times would not do: npm archives give every
 * file the same date.
 */
export function sourceHash(): string {
  const root = sourceRoot();
  const hash = createHash('sha256');
  for (const file of globSync(inputs, { cwd: root }).sort()) {
    if (!file.endsWith('.test.ts')) hash.update(`${file}\0`).update(readFileSync(join(root, file)));
  }
  return hash.digest('hex');
}

export function isBuildCurrent(): boolean {
  try {
    return (JSON.parse(readFileSync(builtFile, 'utf8')) as BuiltPages).sourceHash === sourceHash();
  } catch {
    // A missing or damaged build is replaced.
    return false;
  }
}
