/** `trimast version`: prints the versions of Trimast and Node.js, the platform and the commit. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { programCommit } from '../../lib/process/program.ts';
import { repositoryRoot } from '../host/program-paths.ts';

export function ownVersion(): string {
  const { version } = JSON.parse(readFileSync(join(repositoryRoot, 'package.json'), 'utf8')) as { version: string };
  return `trimast ${version}`;
}

export function version(): void {
  process.stdout.write(`${ownVersion()}\nNode.js ${process.version} on ${process.platform} ${process.arch}\n`);
  process.stdout.write(`commit ${programCommit ?? 'unknown'}\n`);
}
