/**
 * Spawns a child that the kernel kills when this process dies, even by SIGKILL (PR_SET_PDEATHSIG). Use it for watchers
 * that would otherwise be orphaned. Without `setpriv` (util-linux) it is an ordinary child.
 */
import type { ChildProcessByStdio } from 'node:child_process';
import type { Readable } from 'node:stream';
import { startProgram } from './start-program.ts';

export { dependentCommand } from './parent-death.ts';

/**
 * The child's standard output is piped. Call this only on the main thread, because the child dies with the thread that
 * spawned it.
 */
export function spawnDependent(program: string, args: readonly string[]): ChildProcessByStdio<null, Readable, null> {
  const { child } = startProgram(program, args, {
    timeoutMs: { none: 'a watcher runs until it is stopped' },
    diesWithParent: true,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  return child as ChildProcessByStdio<null, Readable, null>;
}
