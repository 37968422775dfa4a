/**
 * Spawns a child that the kernel kills when this process dies, even by SIGKILL (PR_SET_PDEATHSIG). Use it for watchers
 * that would otherwise be orphaned. Without `setpriv` (util-linux) it is an ordinary child.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import type { Readable } from 'node:stream';

const setpriv = '/usr/bin/setpriv';

/**
 * The child's standard output is piped. Call this only on the main thread, because the child dies with the thread that
 * spawned it.
 */
export function spawnDependent(program: string, args: readonly string[]): ChildProcessByStdio<null, Readable, null> {
  const [command, ...rest] = dependentCommand(program, args);
  return spawn(command, rest, { stdio: ['ignore', 'pipe', 'ignore'] });
}

/** Returns the command line for a process that dies with the thread that spawns it, if `setpriv` is installed. */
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
