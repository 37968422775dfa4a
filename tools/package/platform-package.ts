/** Finds npm packages with native code. npm installs only those for the current platform. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from './bundle.ts';
import { must } from './run.ts';

/** Returns the package's directory. If it is not installed, the lock file's version is fetched into `scratch`. */
export async function platformPackage(name: string, scratch: string): Promise<string> {
  const installed = join(repository, 'node_modules', name);
  if (existsSync(installed)) return installed;
  const { packages } = JSON.parse(readFileSync(join(repository, 'package-lock.json'), 'utf8'));
  const { version, integrity } = packages[`node_modules/${name}`];
  mkdirSync(scratch, { recursive: true });
  const file = await must('npm', ['pack', '--silent', '--pack-destination', scratch, `${name}@${version}`]);
  const archive = join(scratch, file.trim());
  if (`sha512-${createHash('sha512').update(readFileSync(archive)).digest('base64')}` !== integrity)
    throw new Error(`${name}@${version} does not have the checksum that package-lock.json records`);
  await must('tar', ['-C', scratch, '--strip-components=1', '-xzf', archive]);
  return scratch;
}
