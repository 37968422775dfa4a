/**
 * A child process that ends with this one, also when this one is killed and cannot say so: the kernel kills it then (PR_SET_PDEATHSIG). For programs that
 * only watch something, and would go on for nobody. Without `setpriv` (util-linux) it is a child like any other.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import type { Readable } from 'node:stream';

const setpriv = '/usr/bin/setpriv';

/** Its output comes through a pipe. Only for the main thread: it ends with the thread that began it. */
export function spawnDependent(program: string, args: readonly string[]): ChildProcessByStdio<null, Readable, null> {
  const [command, ...rest] = dependentCommand(program, args);
  return spawn(command, rest, { stdio: ['ignore', 'pipe', 'ignore'] });
}

/** What to start for a process that ends with the thread that starts it. */
export function dependentCommand(program: string, args: readonly string[]): [command: string, ...args: string[]] {
  return isThere(setpriv) ? [setpriv, '--pdeathsig', 'KILL', '--', program, ...args] : [program, ...args];
}

function isThere(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
