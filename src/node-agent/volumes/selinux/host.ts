/** Detects the host's SELinux configuration, for labeling volumes. */
import { readFile, realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { storesLabels } from './labels.ts';

const DEFAULT_FILE_CONTEXT = 'system_u:object_r:container_file_t:s0';

export interface SeLinux {
  /** The policy's label for files of containers. */
  readonly fileContext: string;
  /**
   * Whether the mount at `target` stores labels per file. False for NFS, and if `target` is not a mount point, as for a
   * hostPath.
   */
  storesLabels(target: string): Promise<boolean>;
}

/** Returns the host's SELinux configuration, or undefined if SELinux is disabled. Permissive mode counts as enabled. */
export async function detectSeLinux(root = '/'): Promise<SeLinux | undefined> {
  const read = (path: string) => readFile(join(root, path), 'utf8').catch(() => undefined);
  const [enforce, label] = await Promise.all([read('sys/fs/selinux/enforce'), read('proc/self/attr/current')]);
  // Until a policy is loaded, every process has the label "kernel", which has no colon.
  if (enforce === undefined || !label?.includes(':')) return undefined;
  const policy = /^\s*SELINUXTYPE=(\S+)/m.exec((await read('etc/selinux/config')) ?? '')?.[1] ?? 'targeted';
  const contexts = (await read(`etc/selinux/${policy}/contexts/lxc_contexts`)) ?? '';
  return {
    fileContext: /^\s*file\s*=\s*"([^"]+)"/m.exec(contexts)?.[1] ?? DEFAULT_FILE_CONTEXT,
    async storesLabels(target) {
      // Resolves only the parent directory, because accessing the mount itself blocks if its server hangs.
      const real = join(await realpath(dirname(target)), basename(target));
      return storesLabels(await readFile(join(root, 'proc/self/mountinfo'), 'utf8'), real);
    },
  };
}
