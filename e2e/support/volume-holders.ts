/** Which workers of a cluster on this machine have a folder mounted, as the kernel says: for a node itself, or for a process in one of its pods. */
import { readdirSync, readFileSync } from 'node:fs';
import { parseMounts } from '../../src/lib/fs/mountinfo.ts';

export function holdersOf(folder: string): Set<string> {
  const holders = new Set<string>();
  for (const pid of ['self', ...readdirSync('/proc').filter((name) => /^\d+$/.test(name))]) {
    const mountinfo = read(`/proc/${pid}/mountinfo`);
    if (!mountinfo.includes(folder)) continue;
    // Others may have copies of the machine's mounts from the time at which they began.
    const pod = /\/trimast-[^/\n]*-(worker-\d+)\/kubepods/.exec(read(`/proc/${pid}/cgroup`))?.[1];
    if (pid !== 'self' && !pod) continue;
    for (const { root, target } of parseMounts(mountinfo)) {
      // The root is a path on its file system, which may itself be mounted somewhere.
      if (root === '/' || !folder.endsWith(root)) continue;
      const worker = pod ?? /\/data\/(worker-\d+)\//.exec(target)?.[1];
      if (worker) holders.add(worker);
    }
  }
  return holders;
}

/** Empty for a process that has just ended. */
function read(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
