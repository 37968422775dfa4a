/** `trimast start MEMBER`: starts the members that are not running, and waits until each started master responds. */

import { sleep } from '../../lib/async/sleep.ts';
import { CliError } from '../cli-error.ts';
import { isAlive } from '../host/processes.ts';
import { ensureCertificates } from '../local-cluster/components/ensure-certificates.ts';
import { type EnsuredMember, ensureMember } from '../local-cluster/components/ensure-member.ts';
import { MasterStatusClient } from '../local-cluster/components/master-status.ts';
import { memberFailure } from '../local-cluster/components/member-failure.ts';
import { resolveMembers } from '../local-cluster/components/resolve-members.ts';
import { waitForSocket } from '../local-cluster/components/wait-until-ready.ts';
import { withLock } from '../local-cluster/lock.ts';
import { ensureNetwork } from '../local-cluster/network.ts';
import { type DirOption, openCluster, requireRights } from '../local-cluster/open-cluster.ts';
import type { ClusterPaths } from '../local-cluster/paths.ts';
import type { Cluster } from '../local-cluster/topology.ts';

const answerTimeoutMs = 30_000;
const pollMs = 30;
/** How long a started agent or load balancer is watched for an early exit, such as from an invalid configuration. */
const settleMs = 500;

export async function start(name: string, options: DirOption): Promise<void> {
  const { cluster, paths } = openCluster(options);
  requireRights(cluster);
  if (name === 'leader')
    throw new CliError(
      'cannot start "leader", which refers to a master that is already running: specify a member\'s name, such as master-1',
      { exitCode: 2 },
    );
  const members = await resolveMembers(cluster, paths, name);
  await withLock(paths.lockFile, async () => {
    await Promise.all([ensureCertificates(cluster, paths), ensureNetwork(cluster)]);
    const ensured = await Promise.all(members.map((member) => ensureMember(cluster, member, paths)));
    await Promise.all(ensured.map((one) => waitUntilUp(cluster, paths, one)));
    for (const { member, identity, started } of ensured) {
      process.stdout.write(`${member.name} ${started ? 'started' : 'runs already'} (process ${identity.pid})\n`);
    }
  });
}

async function waitUntilUp(cluster: Cluster, paths: ClusterPaths, one: EnsuredMember): Promise<void> {
  if (!one.started) return;
  const { member, identity } = one;
  if (member.kind === 'containerd') return waitForSocket(one, paths.containerdSocket(member.worker!), paths);
  const client = new MasterStatusClient(cluster, paths);
  const deadlineMs = performance.now() + (member.kind === 'master' ? answerTimeoutMs : settleMs);
  try {
    while (performance.now() < deadlineMs) {
      if (!isAlive(identity)) throw memberFailure(paths, member.name, 'its process has exited');
      if (member.kind === 'master' && (await client.ask(member.name))) return;
      await sleep(pollMs);
    }
  } finally {
    client.close();
  }
  if (member.kind === 'master') {
    throw memberFailure(paths, member.name, `it is running but did not respond within ${answerTimeoutMs} ms`);
  }
}
