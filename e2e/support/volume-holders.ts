/**
 * Finds the workers of a local cluster that have a directory mounted according to the kernel, either on the node or in
 * one of its pods.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { parseMounts } from '../../src/lib/fs/mountinfo.ts';

export function holdersOf(folder: string): Set<string> {
  const holders = new Set<string>();
  for (const pid of ['self', ...readdirSync('/proc').filter((name) => /^\d+$/.test(name))]) {
    const mountinfo = read(`/proc/${pid}/mountinfo`);
    if (!mountinfo.includes(folder)) continue;
    // Considers only this process and pod processes, because others may have stale copies of the machine's mounts from
    // when they started.
    const pod = /\/trimast-[^/\n]*-(worker-\d+)\/kubepods/.exec(read(`/proc/${pid}/cgroup`))?.[1];
    if (pid !== 'self' && !pod) continue;
    for (const { root, target } of parseMounts(mountinfo)) {
      // Compares by suffix, because a mount's root is relative to its file system, which may itself be mounted
      // anywhere.
      if (root === '/' || !folder.endsWith(root)) continue;
      const worker = pod ?? /\/data\/(worker-\d+)\//.exec(target)?.[1];
      if (worker) holders.add(worker);
    }
  }
  return holders;
}

/** Returns the file's content, or an empty string if it cannot be read, as when its process has just exited. */
function read(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
