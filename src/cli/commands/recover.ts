/**
 * `trimast recover`: restores a cluster that has permanently lost its quorum. The most up-to-date remaining disk, or
 * the one that `--from` names, becomes the cluster's state, in a new epoch and with much higher revisions. Old data is
 * moved aside, not deleted.
 */

import { existsSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { renameDurablySync } from '../../lib/fs/durable-file.ts';
import { raftClusterId } from '../../server/cluster/cluster-identity.ts';
import { laterRevision } from '../../server/offline/later-than-all.ts';
import { seedFolders, stateOfFolder } from '../../server/offline/state-folder.ts';
import { CliError } from '../cli-error.ts';
import { runningProcess } from '../host/pid-file.ts';
import { saveCluster } from '../local-cluster/cluster-file.ts';
import { leaderOf, MasterStatusClient } from '../local-cluster/components/master-status.ts';
import { stopMember } from '../local-cluster/components/stop-member.ts';
import { withLock } from '../local-cluster/lock.ts';
import { type DirOption, requireRights } from '../local-cluster/open-cluster.ts';
import type { ClusterPaths } from '../local-cluster/paths.ts';
import { setAside } from '../local-cluster/set-aside.ts';
import { type Cluster, endpoint, type Member, membersOfKind } from '../local-cluster/topology.ts';
import { Progress } from '../progress.ts';
import { reachCluster } from '../reach/index.ts';
import { confirmRecovery } from '../recovery/confirm.ts';
import { findCandidates } from '../recovery/find-candidates.ts';
import { type Candidate, planRecovery, renderCandidates } from '../recovery/plan.ts';
import { up } from './up.ts';

export interface RecoverOptions extends DirOption {
  readonly yes?: boolean | undefined;
  /** The data directory to recover from, instead of the most up-to-date one. */
  readonly from?: string | undefined;
  readonly dryRun?: boolean | undefined;
}

export async function recover(options: RecoverOptions): Promise<void> {
  const reached = reachCluster(options);
  if (reached.kind === 'machine') {
    const { recoverMachine } = await import('../recovery/recover-machine.ts');
    return recoverMachine(reached, options);
  }
  if (reached.kind === 'kubeconfig')
    throw new CliError(
      `a recovery needs a master's disk: run "trimast recover" on a master of ${reached.description}`,
      { exitCode: 2 },
    );
  const progress = new Progress();
  const { cluster, paths } = reached;
  requireRights(cluster);
  const done = await withLock(paths.lockFile, async () => {
    const masters = membersOfKind(cluster, 'master');
    await refuseLivingQuorum(cluster, paths);
    const running = masters.filter(({ name }) => runningProcess(paths.runDir, name));
    if (running.length > 0) {
      const names = running.map(({ name }) => name).join(', ');
      progress.line(`${names} cannot work without a majority; stopping, so that the disk can be read.`);
      await Promise.all(running.map((master) => stopMember(master, paths, 'SIGTERM')));
    }
    const inspect = (master: Member) =>
      findCandidates(master.name, paths.memberData(master.name), running.includes(master));
    const candidates = (await Promise.all(masters.map(inspect))).flat();
    progress.line(renderCandidates(candidates));
    const plan = planRecovery(
      candidates,
      raftClusterId({ clusterId: cluster.id, epoch: cluster.epoch }),
      options.from && resolve(options.from),
    );
    if (plan.type === 'refuse') throw new CliError(plan.reason);
    const { from, losses } = plan;
    progress.line(
      `${from.name} ${options.from ? 'was chosen' : 'is the most advanced'}. All masters will begin with its state, in epoch ${(cluster.epoch ?? 1) + 1}.`,
    );
    for (const loss of losses) progress.line(`  - ${loss}`);
    const stopped = running.map(({ name }) => ` Start it again with "trimast start ${name}".`).join('');
    if (options.dryRun) {
      progress.line(`No data was changed (--dry-run).${stopped}`);
      return false;
    }
    if (!options.yes && !(await confirmRecovery())) {
      progress.line(`No data was changed.${stopped}`);
      return false;
    }
    await replaceFolders(cluster, paths, from, progress);
    return true;
  });
  if (!done) return;
  await up({ dir: paths.dir });
}

/**
 * Refuses if there is a working leader or a quorum of running masters. The plan later also checks for a quorum of
 * disks.
 */
async function refuseLivingQuorum(cluster: Cluster, paths: ClusterPaths): Promise<void> {
  const masters = membersOfKind(cluster, 'master');
  const quorum = Math.floor(masters.length / 2) + 1;
  const client = new MasterStatusClient(cluster, paths);
  try {
    const answers = await client.askAll();
    const leader = leaderOf(answers.values());
    // A leader whose followers have just died still reports itself as leader, so a read confirms the quorum.
    if (leader && (await client.servesReads(leader.name)))
      throw new CliError(`${leader.name} is the leader and has a quorum: nothing needs recovery`);
    const running = masters.filter(
      ({ name }) => runningProcess(paths.runDir, name) && answers.get(name)?.role !== 'rebuilding',
    );
    if (running.length >= quorum) {
      throw new CliError(
        `${running.length} of ${masters.length} masters are running, which is a quorum: they may elect a leader at any time. ` +
          'See "trimast status" and "trimast logs MASTER". If they never elect one, stop the masters whose data is lost with "trimast stop MASTER"',
      );
    }
  } finally {
    client.close();
  }
}

/**
 * Replaces every master's data directory with the recovered state. All new directories are complete before the first
 * old one is moved aside.
 */
async function replaceFolders(
  cluster: Cluster,
  paths: ClusterPaths,
  from: Candidate,
  progress: Progress,
): Promise<void> {
  const masters = membersOfKind(cluster, 'master');
  const epoch = (cluster.epoch ?? 1) + 1;
  const state = await stateOfFolder(from.dataDir);
  progress.done(`read ${from.name}: revision ${state.revision}`);
  const fresh = (name: string) => `${paths.memberData(name)}.recovering`;
  for (const { name } of masters) rmSync(fresh(name), { recursive: true, force: true });
  const revision = await seedFolders(state, {
    identity: { clusterId: cluster.id, epoch },
    members: masters.map((master) => ({ id: master.memberId!, name: master.name, address: endpoint(master, 'raft') })),
    folders: masters.map((master) => ({ memberId: master.memberId!, dataDir: fresh(master.name) })),
    atLeast: laterRevision(Date.now()),
  });
  for (const { name } of masters) {
    const folder = paths.memberData(name);
    if (existsSync(folder)) progress.done(`moved the old data to ${setAside(folder, `epoch-${epoch - 1}`)}`);
    renameDurablySync(fresh(name), folder);
  }
  saveCluster(paths, { ...cluster, epoch, formed: true });
  progress.done(`${masters.length} masters begin at revision ${revision}, epoch ${epoch}`);
}
