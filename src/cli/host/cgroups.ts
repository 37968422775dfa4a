/**
 * Finds and removes the cgroups of pods. cgroup v1 has one hierarchy per controller and v2 a single one; a host may
 * have both.
 */
import { existsSync, readdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { sleep } from '../../lib/async/sleep.ts';

const root = '/sys/fs/cgroup';
const attempts = 100;
const pauseMs = 20;

/** Returns the top-level cgroups of every hierarchy whose names begin with `prefix`. */
export function findCgroups(prefix: string): string[] {
  if (!existsSync(root)) return [];
  const hierarchies = [root, ...subfolders(root).filter((path) => existsSync(join(path, 'cgroup.procs')))];
  return hierarchies.flatMap((hierarchy) =>
    subfolders(hierarchy).filter((path) => path.slice(hierarchy.length + 1).startsWith(prefix)),
  );
}

/** Returns the PIDs in a cgroup and its descendants. */
export function processesIn(cgroup: string): number[] {
  const here = readProcs(cgroup);
  return [...here, ...subfolders(cgroup).flatMap(processesIn)];
}

/** Returns the PIDs of a pod's containers, anywhere below the cgroup of its node. */
export function processesOfPod(cgroup: string, uid: string): number[] {
  return subfolders(cgroup).flatMap((path) =>
    path.endsWith(`/pod${uid}`) ? processesIn(path) : processesOfPod(path, uid),
  );
}

/**
 * Kills the remaining processes, and removes the cgroups with their descendants.
 * @throws Error when a cgroup cannot be removed.
 */
export async function removeCgroups(cgroups: readonly string[]): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    let last: unknown;
    for (const cgroup of cgroups) {
      for (const pid of processesIn(cgroup)) killIfThere(pid);
      try {
        removeTree(cgroup);
      } catch (error) {
        last = error;
      }
    }
    if (last === undefined) return;
    if (attempt === attempts)
      throw new Error('a cgroup cannot be removed, perhaps because a process in it does not exit', {
        cause: last,
      });
    // Waits before the next attempt, because a killed process takes a moment to exit and leave its cgroup.
    await sleep(pauseMs);
  }
}

function killIfThere(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

function removeTree(cgroup: string): void {
  if (!existsSync(cgroup)) return;
  for (const child of subfolders(cgroup)) removeTree(child);
  rmdirSync(cgroup);
}

function readProcs(cgroup: string): number[] {
  try {
    return readFileSync(join(cgroup, 'cgroup.procs'), 'utf8').split('\n').filter(Boolean).map(Number);
  } catch {
    // The file is unreadable, for example because the cgroup was removed meanwhile or is a threaded v2 cgroup.
    return [];
  }
}

function subfolders(path: string): string[] {
  try {
    const entries = readdirSync(path, { withFileTypes: true });
    return entries.filter((entry) => entry.isDirectory()).map((entry) => join(path, entry.name));
  } catch {
    // The directory is unreadable, usually because the cgroup was removed meanwhile.
    return [];
  }
}
