/** Why a terminal has ended, in one line. */
import type { ShellEnd } from './open-shell.ts';

export function endText(end: ShellEnd): string {
  if (end === 'no shell') return 'This image has no shell. Use an ephemeral debug container:';
  if (end.isCutOff) return 'The connection was lost, which ended the shell. The master or node may be down.';
  if (end.exitCode === undefined) return `The shell could not be started: ${end.message}`;
  // As shells count what a signal has ended.
  if (end.exitCode === 137) return 'The shell was killed. Its container may have stopped.';
  return end.exitCode === 0 ? 'The shell exited.' : `The shell exited with exit code ${end.exitCode}.`;
}
