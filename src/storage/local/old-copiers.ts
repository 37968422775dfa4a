/**
 * Ends the scripts with which an earlier agent froze a volume. Left alive, one would thaw the volume in the middle of
 * the next copy. They are `sh -c SCRIPT NAME IMAGE …`, where NAME is that of a freeze guard, or `copy` for agents that
 * copied within the script.
 */
import { readlink } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { endProcesses, listProcesses, signalProcess } from '../../lib/process/process-table.ts';
import { freezeGuardName } from './freeze.ts';

const endWithinMs = 30_000;

/** Resolves to the IDs of the volumes whose scripts were ended. Those may still be frozen. */
export async function endOldCopiers(isOwnVolume: (id: string) => boolean): Promise<string[]> {
  const namespaceOf = (pid: number | 'self') => readlink(`/proc/${pid}/ns/pid`).catch(() => undefined);
  const ids: string[] = [];
  for (const { pid, command } of await listProcesses()) {
    const [program, flag, , name, image = ''] = command;
    const id = basename(dirname(image));
    if (program !== 'sh' || flag !== '-c' || (name !== 'copy' && name !== freezeGuardName) || !isOwnVolume(id))
      continue;
    // A pod can give its processes any command line.
    if ((await namespaceOf(pid)) !== (await namespaceOf('self'))) continue;
    // A stopped script starts no further child.
    signalProcess(pid, 'SIGSTOP');
    const children = (await listProcesses()).filter(({ parent }) => parent === pid);
    // A copy can take long to die on a busy disk, and is harmless. An `fsfreeze` must end before the volume is thawed.
    const isHarmless = ({ command }: (typeof children)[number]) => ['cp', 'sync'].includes(basename(command[0] ?? ''));
    for (const child of children.filter(isHarmless)) signalProcess(child.pid, 'SIGKILL');
    await endProcesses([pid, ...children.filter((child) => !isHarmless(child)).map((child) => child.pid)], endWithinMs);
    ids.push(id);
  }
  return ids;
}
