/**
 * Restarts the load balancer while it serves clients: the new process loads, then stops the old one and takes its
 * address. The old process may be of any version. If the new one fails before that, the old one keeps running.
 */

import { sleep } from '../../../lib/async/sleep.ts';
import { runningProcess, writePidFile } from '../../host/pid-file.ts';
import { predecessorIs } from '../../host/predecessor.ts';
import { isAlive, signalProcess } from '../../host/processes.ts';
import type { ClusterPaths } from '../paths.ts';
import type { Cluster, Member } from '../topology.ts';
import { ensureMember, writeConfig } from './ensure-member.ts';
import { launch } from './launch.ts';
import { memberFailure } from './member-failure.ts';
import { stopMember } from './stop-member.ts';

const timeoutMs = 30_000;
const pollMs = 5;

export async function replaceBalancer(cluster: Cluster, member: Member, paths: ClusterPaths): Promise<void> {
  const old = runningProcess(paths.runDir, member.name);
  if (old?.state !== 'running') {
    await stopMember(member, paths, 'SIGTERM');
    await ensureMember(cluster, member, paths);
    return;
  }
  writeConfig(cluster, member, paths);
  const successor = await launch(member, paths, predecessorIs(old));
  const deadlineMs = performance.now() + timeoutMs;
  while (isAlive(old)) {
    const hasFailed = !isAlive(successor);
    if (hasFailed || performance.now() > deadlineMs) {
      signalProcess(successor, 'SIGKILL');
      writePidFile(paths.runDir, member.name, old);
      const reason = hasFailed ? 'has exited' : `has not taken over within ${timeoutMs} ms`;
      throw memberFailure(paths, member.name, `its new process ${reason}; the old process keeps running`);
    }
    await sleep(pollMs);
  }
}
