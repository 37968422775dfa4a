/** `trimast version`: prints the versions of Trimast and Node.js, the platform and the commit. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { programCommit } from '../../lib/process/program.ts';
import { repositoryRoot } from '../host/program-paths.ts';

export function ownVersion(): string {
  const { version } = JSON.parse(readFileSync(join(repositoryRoot, 'package.json'), 'utf8')) as { version: string };
  return `trimast ${version}`;
}

/** Only a terminal gets a line with the commit, because scripts read the output by position. */
export function version(options: { readonly commit?: boolean | undefined } = {}): void {
  const commit = programCommit ?? 'unknown';
  const lines = [ownVersion(), `Node.js ${process.version} on ${process.platform} ${process.arch}`];
  if (process.stdout.isTTY) lines.push(`commit ${commit}`);
  process.stdout.write(`${options.commit ? commit : lines.join('\n')}\n`);
}
