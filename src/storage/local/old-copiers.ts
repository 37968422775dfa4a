/**
 * Kills the scripts with which an earlier agent froze a volume. A surviving script would thaw the volume in the middle
 * of the next copy. They run as `sh -c SCRIPT NAME IMAGE …`, where NAME is that of a freeze guard, or `copy` for agents
 * that copied within the script.
 */
import { readlink } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { endProcesses, listProcesses, readCommand, signalProcess } from '../../lib/process/process-table.ts';
import { freezeGuardName } from './freeze.ts';

const endWithinMs = 30_000;

export interface Copier {
  readonly pid: number;
  readonly volumeId: string;
}

/** Looks only at the shells of this PID namespace: a pod can give its processes any command line. */
export async function findCopiers(): Promise<Copier[]> {
  const namespaceOf = (pid: number | 'self') => readlink(`/proc/${pid}/ns/pid`).catch(() => undefined);
  const own = await namespaceOf('self');
  const copiers: Copier[] = [];
  for (const { pid, name: program } of await listProcesses()) {
    if (program !== 'sh' || (await namespaceOf(pid)) !== own) continue;
    const [, flag, , name, image = ''] = await readCommand(pid);
    if (flag === '-c' && (name === 'copy' || name === freezeGuardName))
      copiers.push({ pid, volumeId: basename(dirname(image)) });
  }
  return copiers;
}

/** Resolves to the IDs of the volumes whose scripts were killed. These volumes may still be frozen. */
export async function endOldCopiers(isOwnVolume: (id: string) => boolean): Promise<string[]> {
  const copiers = (await findCopiers()).filter(({ volumeId }) => isOwnVolume(volumeId));
  for (const { pid } of copiers) {
    // Stops the script first, so that it starts no further child.
    signalProcess(pid, 'SIGSTOP');
    const children = (await listProcesses()).filter(({ parent }) => parent === pid);
    for (const child of children) signalProcess(child.pid, 'SIGKILL');
    // Does not wait for `cp` and `sync`, which are harmless and can take long to die on a busy disk. An `fsfreeze` must
    // exit before the volume is thawed.
    const awaited = children.filter(({ name }) => name !== 'cp' && name !== 'sync').map((child) => child.pid);
    await endProcesses([pid, ...awaited], endWithinMs);
  }
  return copiers.map(({ volumeId }) => volumeId);
}
