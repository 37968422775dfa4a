/**
 * Adds and removes masters of a running local cluster. If Raft refuses a membership change at once, processes and
 * `cluster.json` are left as they were.
 */
import { existsSync } from 'node:fs';
import { type Member as ClusterMember, Member_Role } from '../../../gen/trimast/cluster/v1/cluster_pb.ts';
import { waitUntil } from '../../../lib/async/poll.ts';
import { sleep } from '../../../lib/async/sleep.ts';
import { writeRebuild } from '../../../server/repair/data-folder.ts';
import { CliError } from '../../cli-error.ts';
import type { Progress } from '../../progress.ts';
import { changeMembership as callForChange, getCluster, type MembershipChange } from '../../reach/call-master.ts';
import { folderCluster } from '../../reach/folder-cluster.ts';
import { saveCluster } from '../cluster-file.ts';
import { withNewMaster, withoutMaster } from '../grow.ts';
import { ensureNetwork, removeHost } from '../network.ts';
import type { ClusterPaths } from '../paths.ts';
import { setAside } from '../set-aside.ts';
import { type Cluster, endpoint, type Member } from '../topology.ts';
import { ensureCertificates } from './ensure-certificates.ts';
import { ensureMember, writeConfig } from './ensure-member.ts';
import { endMember } from './stop-member.ts';

const promotionTimeoutMs = 120_000;
const pollMs = 200;
const graceMs = 8_000;

export function listMembers(cluster: Cluster, paths: ClusterPaths) {
  return getCluster(folderCluster(cluster, paths));
}

/** @throws CliError with the reason of a refusal */
export function changeMembership(cluster: Cluster, paths: ClusterPaths, change: MembershipChange): Promise<void> {
  return callForChange(folderCluster(cluster, paths), change);
}

/** Adds a master to the cluster and starts it. Resolves once it is a voter. */
export async function addMaster(
  before: Cluster,
  paths: ClusterPaths,
  progress: Progress,
  options: { name?: string | undefined; replaces?: Member | undefined } = {},
): Promise<Cluster> {
  const { cluster, master } = plan(before, options.name);
  const record = recordOf(master);
  const change: MembershipChange = options.replaces
    ? { case: 'replace', value: { id: BigInt(options.replaces.memberId!), by: record } }
    : { case: 'addLearner', value: record };
  // Prepares the files before the membership change, because a learner that never starts would have to be removed
  // again.
  await Promise.all([ensureCertificates(cluster, paths), ensureNetwork(cluster)]);
  saveCluster(paths, cluster);
  try {
    // Ignores the timeout of a replacement, which completes only when the new master has caught up. That is awaited
    // below.
    const asked = changeMembership(before, paths, change).catch((error: Error) => {
      if (!options.replaces || !/not complete within|DEADLINE/.test(error.message)) throw error;
    });
    if (options.replaces) {
      await Promise.race([asked, sleep(1_000)]);
      asked.catch(() => undefined);
    } else await asked;
  } catch (error) {
    saveCluster(paths, before);
    await removeHost(master);
    throw error;
  }
  progress.done(`${master.name} (member ${master.memberId}) is taken in as a learner`);
  // Marks the data directory as being rebuilt. The master is already a member and must not request to join again, which
  // would lose the record of the master that it replaces.
  writeRebuild(paths.memberData(master.name), { phase: 'fill', reason: 'it is new', since: new Date().toISOString() });
  await ensureMember(cluster, master, paths);
  progress.done(`${master.name} started`);
  await waitForVoter(before, paths, master, options.replaces);
  progress.done(`${master.name} has caught up and votes`);
  rewriteConfigs(cluster, paths);
  return cluster;
}

/** Removes a master from the Raft group, stops it and moves its data aside. */
export async function removeMaster(
  cluster: Cluster,
  paths: ClusterPaths,
  progress: Progress,
  master: Member,
  options: { alreadyLeft?: boolean } = {},
): Promise<Cluster> {
  // An interrupted removal may already have changed the membership.
  const { members } = await listMembers(cluster, paths);
  if (!options.alreadyLeft && members.some(({ record }) => record?.id === BigInt(master.memberId!))) {
    await changeMembership(cluster, paths, { case: 'remove', value: BigInt(master.memberId!) });
    progress.done(`${master.name} is no member any more`);
  }
  await endMember(master, paths, graceMs);
  const after = withoutMaster(cluster, master.name);
  saveCluster(paths, after);
  await removeHost(master);
  const folder = paths.memberData(master.name);
  if (existsSync(folder)) progress.done(`${master.name} ended, its data moved to ${setAside(folder, 'removed')}`);
  rewriteConfigs(after, paths);
  return after;
}

function plan(cluster: Cluster, name: string | undefined) {
  try {
    return withNewMaster(cluster, name);
  } catch (error) {
    if (error instanceof RangeError) throw new CliError(error.message, { cause: error, exitCode: 2 });
    throw error;
  }
}

function recordOf(master: Member) {
  return {
    id: BigInt(master.memberId!),
    name: master.name,
    apiAddress: endpoint(master, 'api'),
    grpcAddress: endpoint(master, 'grpc'),
    raftAddress: endpoint(master, 'raft'),
    etcdAddress: master.ports.etcd === undefined ? '' : endpoint(master, 'etcd'),
  };
}

async function waitForVoter(
  cluster: Cluster,
  paths: ClusterPaths,
  master: Member,
  replaces: Member | undefined,
): Promise<void> {
  let found: ClusterMember | undefined;
  const isPromoted = async () => {
    const { members } = await listMembers(cluster, paths);
    found = members.find(({ record }) => record?.id === BigInt(master.memberId!));
    const old = replaces && members.find(({ record }) => record?.id === BigInt(replaces.memberId!));
    return found?.role === Member_Role.VOTER && !old;
  };
  if (await waitUntil(isPromoted, { intervalMs: pollMs, timeoutMs: promotionTimeoutMs })) return;
  throw new CliError(
    `${master.name} ${found ? 'is still a learner' : 'is not a member'} after ${promotionTimeoutMs / 1000} s; it keeps trying: ` +
      `see "trimast member list" and "trimast logs ${master.name}"`,
  );
}

/**
 * Writes the current masters into the configurations of masters, agents and the load balancer. A running member picks
 * that up at once if it watches the file, otherwise at its next start.
 */
function rewriteConfigs(cluster: Cluster, paths: ClusterPaths): void {
  for (const member of cluster.members) if (member.kind !== 'containerd') writeConfig(cluster, member, paths);
}
