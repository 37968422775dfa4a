/** `trimast version`: prints the versions of Trimast and Node.js, and the platform. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryRoot } from '../host/program-paths.ts';

export function ownVersion(): string {
  const { version } = JSON.parse(readFileSync(join(repositoryRoot, 'package.json'), 'utf8')) as { version: string };
  return `trimast ${version}`;
}

export function version(): void {
  process.stdout.write(`${ownVersion()}\nNode.js ${process.version} on ${process.platform} ${process.arch}\n`);
}
