/** `trimast down`: ends everything of a cluster and leaves nothing on the machine but its folder; `--purge` removes its data too. */
import { existsSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describeError } from '../cli-error.ts';
import { findCgroups, removeCgroups } from '../host/cgroups.ts';
import { findLeftovers, removeLeftovers } from '../host/leftovers.ts';
import { removeMounts } from '../host/mounts.ts';
import { removePidFile, runningProcess } from '../host/pid-file.ts';
import { clusterExists, loadCluster } from '../local-cluster/cluster-file.ts';
import { endMember } from '../local-cluster/components/stop-member.ts';
import { withLock } from '../local-cluster/lock.ts';
import { removeNetwork } from '../local-cluster/network.ts';
import { clusterPaths, type DirOption, requireRights } from '../local-cluster/open-cluster.ts';
import type { ClusterPaths } from '../local-cluster/paths.ts';
import { type Cluster, type Member, membersOfKind } from '../local-cluster/topology.ts';
import { Progress } from '../progress.ts';

const graceMs = 8_000;
/** What a cluster may have in its folder; backups stay. The folder may be one that a user had before: nothing else in it is touched. */
const purged = ['cluster.json', 'kubeconfig', 'pki', 'config', 'run', 'logs', 'data', 'images', 'manifests'];

export async function down(options: DirOption & { purge?: boolean | undefined }): Promise<void> {
  const progress = new Progress();
  const paths = clusterPaths(options);
  if (!clusterExists(paths)) {
    progress.line(`No cluster in ${paths.dir}: nothing to do.`);
    return;
  }
  await withLock(paths.lockFile, async () => {
    const cluster = loadCluster(paths);
    requireRights(cluster);
    await endMembers(cluster, paths, progress);
    for (const { name } of cluster.members) removePidFile(paths.runDir, name);
    if (cluster.runtime === 'containerd') {
      await removeTraces(cluster, paths);
      progress.done('network, mounts and cgroups removed');
    }
    if (options.purge) {
      for (const name of purged) rmSync(join(paths.dir, name), { recursive: true, force: true });
      progress.done(`data removed from ${paths.dir}`);
    }
  });
  if (options.purge && existsSync(paths.dir) && readdirSync(paths.dir).length === 0) rmdirSync(paths.dir);
  progress.line(options.purge ? 'Down, and gone.' : 'Down. "trimast up" brings the same cluster back.');
}

async function endMembers(cluster: Cluster, paths: ClusterPaths, progress: Progress): Promise<void> {
  const end = (members: readonly Member[]) => Promise.all(members.map((member) => endMember(member, paths, graceMs)));
  // Agents first: they would start again what is being removed.
  await end(membersOfKind(cluster, 'agent'));
  progress.done('agents ended');
  const workers = membersOfKind(cluster, 'containerd');
  await Promise.all([
    end([...membersOfKind(cluster, 'lb'), ...membersOfKind(cluster, 'master')]),
    ...workers.map((containerd) => endWorker(containerd, paths, progress)),
  ]);
  progress.done('masters and load balancer ended');
}

async function endWorker(containerd: Member, paths: ClusterPaths, progress: Progress): Promise<void> {
  const pods = await import('../host/remove-pods.ts');
  const worker = containerd.worker!;
  const leftovers = findLeftovers(paths, worker);
  if (runningProcess(paths.runDir, containerd.name)?.state === 'running') {
    try {
      const count = await pods.removeSandboxes(paths.containerdSocket(worker));
      progress.done(`${worker}: ${count} ${count === 1 ? 'pod' : 'pods'} removed`);
    } catch (error) {
      progress.done(
        `${worker}: containerd could not remove its pods (${describeError(error)}); removing them by force`,
      );
    }
  }
  await endMember(containerd, paths, graceMs);
  await pods.killStrays(paths, worker);
  await removeLeftovers(leftovers);
}

async function removeTraces(cluster: Cluster, paths: ClusterPaths): Promise<void> {
  await removeCgroups(findCgroups(`trimast-${cluster.id}-`));
  await removeMounts([paths.dir, paths.runtimeDir]);
  const sockets = membersOfKind(cluster, 'containerd').map((member) => paths.containerdSocket(member.worker!));
  for (const folder of [paths.runtimeDir, ...sockets.map(dirname)]) rmSync(folder, { recursive: true, force: true });
  await removeNetwork(cluster);
}
