/**
 * `trimast restart MEMBER`: stops and starts members. Masters restart one at a time with the leader last, each after
 * the previous one has caught up, so three or more masters keep their quorum. For a worker that runs containers, the
 * command also waits up to ten seconds for its agent to listen.
 */
import { connect } from 'node:net';
import { waitUntil } from '../../lib/async/poll.ts';
import { CliError } from '../cli-error.ts';
import { prepareProgram } from '../host/program-command.ts';
import { checkConfig } from '../local-cluster/components/check-config.ts';
import { ensureMember } from '../local-cluster/components/ensure-member.ts';
import { leaderOf, MasterStatusClient } from '../local-cluster/components/master-status.ts';
import { memberFailure } from '../local-cluster/components/member-failure.ts';
import { replaceBalancer } from '../local-cluster/components/replace-balancer.ts';
import { resolveMembers } from '../local-cluster/components/resolve-members.ts';
import { stopMember } from '../local-cluster/components/stop-member.ts';
import { withLock } from '../local-cluster/lock.ts';
import { type DirOption, openCluster, requireRights } from '../local-cluster/open-cluster.ts';
import type { ClusterPaths } from '../local-cluster/paths.ts';
import { type Cluster, type Member, membersOfKind } from '../local-cluster/topology.ts';
import type { FolderCluster } from '../reach/index.ts';
import { leaderLast } from '../upgrade/order.ts';

const caughtUpTimeoutMs = 60_000;
const answerTimeoutMs = 5_000;
const serveTimeoutMs = 10_000;
const pollMs = 30;

export async function restart(name: string, options: DirOption): Promise<void> {
  const { cluster, paths } = openCluster(options);
  await restartMembers(cluster, paths, () => resolveMembers(cluster, paths, name));
}

/**
 * Restarts the masters, then the agents and the load balancer, with the code that runs this command. Pods keep running.
 * `prepare` runs under the cluster's lock, after the configurations are validated and before the first member stops.
 */
export async function restartAll(
  { cluster, paths }: Pick<FolderCluster, 'cluster' | 'paths'>,
  prepare?: () => Promise<void>,
): Promise<void> {
  const members = (['master', 'agent', 'lb'] as const).flatMap((kind) => membersOfKind(cluster, kind));
  await restartMembers(cluster, paths, () => members, prepare);
}

async function restartMembers(
  cluster: Cluster,
  paths: ClusterPaths,
  which: () => readonly Member[] | Promise<readonly Member[]>,
  prepare?: () => Promise<void>,
): Promise<void> {
  requireRights(cluster);
  await withLock(paths.lockFile, async () => {
    const members = await which();
    for (const member of members) await checkConfig(cluster, member, paths);
    const statuses = new MasterStatusClient(cluster, paths);
    try {
      if (members.some((member) => member.kind === 'master')) await refuseWithoutQuorum(cluster, members, statuses);
      await prepareProgram();
      await prepare?.();
      const leader = leaderOf((await statuses.askAll()).values())?.name;
      const masters = leaderLast(
        members.filter(({ kind }) => kind === 'master'),
        leader,
      );
      const others = members.filter(({ kind }) => kind !== 'master');
      for (const member of [...masters, ...others]) await restartOne(cluster, member, paths, statuses);
    } finally {
      statuses.close();
    }
  });
}

/**
 * Refuses to restart a responding master if the other responding masters are not a quorum. Clusters with fewer than
 * three masters are not checked.
 */
async function refuseWithoutQuorum(
  cluster: Cluster,
  members: readonly Member[],
  statuses: MasterStatusClient,
): Promise<void> {
  const masters = membersOfKind(cluster, 'master');
  if (masters.length < 3) return;
  const quorum = Math.floor(masters.length / 2) + 1;
  const deadlineMs = performance.now() + answerTimeoutMs;
  let answering: string[];
  let running: Member[];
  // Retries, because a busy master may respond slowly.
  do {
    answering = [...(await statuses.askAll()).keys()];
    running = members.filter((member) => answering.includes(member.name));
    if (answering.length - 1 >= quorum || (running.length === 0 && answering.length > 0)) return;
  } while (performance.now() < deadlineMs);
  if (running.length === 0) return;
  const silent = masters.filter((master) => !answering.includes(master.name)).map((master) => master.name);
  throw new CliError(
    `cannot restart ${running[0]!.name}: there is no response from ${silent.join(', ')}, so the remaining masters would have no majority; run "trimast up" first`,
  );
}

async function restartOne(
  cluster: Cluster,
  member: Member,
  paths: ClusterPaths,
  statuses: MasterStatusClient,
): Promise<void> {
  const startedMs = performance.now();
  const before = member.kind === 'master' ? await statuses.askAll() : undefined;
  if (member.kind === 'lb') await replaceBalancer(cluster, member, paths);
  else {
    await stopMember(member, paths, 'SIGTERM');
    await ensureMember(cluster, member, paths);
  }
  if (before) {
    const revision = Math.max(0, ...[...before.values()].map((status) => status.revision));
    await untilCaughtUp(member, revision, paths, statuses);
  } else if (member.kind === 'agent' && member.namespace) await untilServing(member);
  process.stdout.write(`${member.name} restarted in ${((performance.now() - startedMs) / 1000).toFixed(2)} s\n`);
}

/**
 * Waits until the agent listens. Workers answer each other's DNS queries during a restart, so one must be back before
 * the next stops. A timeout is not an error: a slow agent, such as one whose containerd hangs, finishes starting later.
 */
async function untilServing({ address, ports }: Member): Promise<void> {
  await waitUntil(() => isListening(address, ports.https!), { intervalMs: pollMs, timeoutMs: serveTimeoutMs });
}

function isListening(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: answerTimeoutMs });
    const settle = (isThere: boolean) => {
      socket.destroy();
      resolve(isThere);
    };
    socket.once('connect', () => settle(true));
    socket.once('timeout', () => settle(false));
    socket.on('error', () => settle(false));
  });
}

async function untilCaughtUp(
  member: Member,
  revision: number,
  paths: ClusterPaths,
  statuses: MasterStatusClient,
): Promise<void> {
  const isCaughtUp = async () => {
    const status = await statuses.ask(member.name);
    const serves = status && (status.role === 'leader' || (status.role === 'follower' && status.leaderId));
    return Boolean(serves && status.revision >= revision);
  };
  if (await waitUntil(isCaughtUp, { intervalMs: pollMs, timeoutMs: caughtUpTimeoutMs })) return;
  const cause = `it did not catch up within ${caughtUpTimeoutMs} ms of its restart; no further member was restarted`;
  throw memberFailure(paths, member.name, cause);
}
