/** Has the kernel kill a child when its parent dies, even by SIGKILL (PR_SET_PDEATHSIG). */
import { accessSync, constants } from 'node:fs';

const setpriv = '/usr/bin/setpriv';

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
