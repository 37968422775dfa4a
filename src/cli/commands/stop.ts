/** `trimast stop MEMBER`: sends SIGTERM and waits until the process has exited. */

import { resolveMembers } from '../local-cluster/components/resolve-members.ts';
import { stopMember } from '../local-cluster/components/stop-member.ts';
import { withLock } from '../local-cluster/lock.ts';
import { type DirOption, openCluster, requireRights } from '../local-cluster/open-cluster.ts';

export async function stop(name: string, options: DirOption): Promise<void> {
  await end(name, options, 'SIGTERM');
}

/** Implements both `trimast stop` and `trimast kill`. */
export async function end(name: string, options: DirOption, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
  const { cluster, paths } = openCluster(options);
  requireRights(cluster);
  await withLock(paths.lockFile, async () => {
    const members = await resolveMembers(cluster, paths, name);
    const word = signal === 'SIGKILL' ? 'killed' : 'stopped';
    await Promise.all(
      members.map(async (member) => {
        const pid = await stopMember(member, paths, signal);
        const text = pid === undefined ? 'was not running' : `${word} (process ${pid})`;
        process.stdout.write(`${member.name} ${text}\n`);
      }),
    );
  });
}
