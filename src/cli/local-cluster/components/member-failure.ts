/** Builds an error that names a failed member, the cause and its last log lines. */

import { statSync } from 'node:fs';
import { CliError } from '../../cli-error.ts';
import { lastLines, readable } from '../../host/log-tail.ts';
import type { ClusterPaths } from '../paths.ts';

const shownLines = 15;

export function logSize(paths: ClusterPaths, member: string): number {
  return statSync(paths.logFile(member), { throwIfNoEntry: false })?.size ?? 0;
}

export function memberFailure(paths: ClusterPaths, member: string, cause: string): CliError {
  const file = paths.logFile(member);
  const lines = lastLines(file, shownLines).map((line) => `    ${readable(line)}`);
  const log =
    lines.length > 0 ? `Last lines of ${file}:\n${lines.join('\n')}` : `Its log ${file} is empty or cannot be read.`;
  return new CliError(`${member}: ${cause}. ${log}`);
}
