/** Where this program is installed, and in which form: a checkout, an npm package or a built package. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const repositoryRoot = fileURLToPath(new URL('../../..', import.meta.url)).replace(/\/$/, '');
/** In packages these are built (tools/package/bundle.ts), and that folder stands for the repository. */
export const mainScript = fileURLToPath(new URL('../main.ts', import.meta.url));
const isBuilt = !mainScript.endsWith('.ts');
/** Installed by npm: the sources without what developers need. Their path is a second one, by links (`trimast`, the launcher). */
export const isFromNpm = !isBuilt && !existsSync(join(repositoryRoot, 'package-lock.json'));
export const isPackage = isBuilt || isFromNpm;
/** The command by which everything is started, also by systemd. An image may hold the sources without it. */
export const launcher = isBuilt ? join(repositoryRoot, '../trimast') : canonical(join(repositoryRoot, 'trimast'));

/** Like realpath, for a path whose last parts need not exist yet. */
export function canonical(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  const parent = dirname(path);
  return parent === path ? path : join(canonical(parent), basename(path));
}
