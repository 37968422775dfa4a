/** Explains in one line why a terminal session ended. */
import type { ShellEnd } from './open-shell.ts';

export function endText(end: ShellEnd): string {
  if (end === 'no shell') return 'The container image has neither bash nor sh. Use an ephemeral debug container:';
  if (end.isCutOff) return 'The connection was lost, which ended the shell. The master or node may be down.';
  if (end.exitCode === undefined) return `The shell could not be started: ${end.message}`;
  // 137 is 128 + SIGKILL.
  if (end.exitCode === 137) return 'The shell was killed. Its container may have stopped.';
  return end.exitCode === 0 ? 'The shell exited.' : `The shell exited with exit code ${end.exitCode}.`;
}
