/** Gives each machine a cgroup in every hierarchy of this host. Inside the machine, that cgroup is the root. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const root = '/sys/fs/cgroup';

/** Returns the mount points of this host's cgroup hierarchies, both v1 and v2. */
function hierarchies(): string[] {
  return readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .filter((line) => / - cgroup2? /.test(line))
    .map((line) => line.split(' ')[4]!)
    .filter((place) => place === root || place.startsWith(`${root}/`));
}

/** A machine's cgroup in one hierarchy. `folder` on the host is mounted at `place` in the machine. */
export interface MachineCgroup {
  readonly folder: string;
  readonly place: string;
}

export function machineCgroups(name: string): MachineCgroup[] {
  return hierarchies().map((place) => ({ folder: join(place, name), place }));
}

export function makeCgroups(name: string): void {
  for (const { folder, place } of machineCgroups(name)) {
    const controllers = join(place, 'cgroup.controllers');
    if (existsSync(controllers)) {
      for (const controller of readFileSync(controllers, 'utf8').trim().split(' ').filter(Boolean)) {
        writeFileSync(join(place, 'cgroup.subtree_control'), `+${controller}`);
      }
    }
    mkdirSync(folder, { recursive: true });
    // Copies the parent's cpuset, because a new v1 cpuset is empty and accepts no process.
    for (const file of ['cpuset.cpus', 'cpuset.mems']) {
      if (!existsSync(controllers) && existsSync(join(folder, file))) {
        writeFileSync(join(folder, file), readFileSync(join(place, file)));
      }
    }
  }
}

/** Returns the cgroups that a process must join to run in the machine. */
export function entrances(name: string): string[] {
  return machineCgroups(name).map(({ folder }) => {
    const leaf = join(folder, 'init');
    return existsSync(leaf) ? leaf : folder;
  });
}

/** Removes the machine's cgroups. Retries, because its killed processes may still be exiting. */
export async function removeCgroups(name: string): Promise<void> {
  for (const { folder } of machineCgroups(name)) {
    for (let attempt = 1; existsSync(folder); attempt++) {
      try {
        removeTree(folder);
      } catch (error) {
        if (attempt === 500) throw new Error(`${folder}: a process in it does not end`, { cause: error });
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
  }
}

function removeTree(folder: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (entry.isDirectory()) removeTree(join(folder, entry.name));
  }
  rmdirSync(folder);
}
