/** Where this program is installed, and in which form: a checkout, an npm package or a built package. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const repositoryRoot = fileURLToPath(new URL('../../..', import.meta.url)).replace(/\/$/, '');
/**
 * In built packages this is the bundled script (tools/package/bundle.ts), and its directory takes the place of the
 * repository.
 */
export const mainScript = fileURLToPath(new URL('../main.ts', import.meta.url));
const isBuilt = !mainScript.endsWith('.ts');
/**
 * Whether npm installed the sources, without the development files. They then run from a directory of links that the
 * `trimast` launcher creates.
 */
export const isFromNpm = !isBuilt && !existsSync(join(repositoryRoot, 'package-lock.json'));
export const isPackage = isBuilt || isFromNpm;
/**
 * The path of the `trimast` launcher, which the systemd units run. The file may be missing in a container image that
 * holds only the sources.
 */
export const launcher = isBuilt ? join(repositoryRoot, '../trimast') : canonical(join(repositoryRoot, 'trimast'));

/** Like realpath, for a path whose last parts need not exist yet. */
export function canonical(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  const parent = dirname(path);
  return parent === path ? path : join(canonical(parent), basename(path));
}
