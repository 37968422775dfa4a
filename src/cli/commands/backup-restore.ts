/** `trimast backup restore FILE`: seeds a new cluster, or the masters of a stopped one, with the state of a backup. */
import { existsSync, readdirSync } from 'node:fs';
import type { Manifest } from '../../backup/index.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { storedSettingsOf } from '../../server/offline/edit-settings.ts';
import { laterRevision } from '../../server/offline/later-than-all.ts';
import { type OfflineState, seedFolders } from '../../server/offline/state-folder.ts';
import { CliError } from '../cli-error.ts';
import { runningProcess } from '../host/pid-file.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { clusterExists, loadCluster, saveCluster } from '../local-cluster/cluster-file.ts';
import { withLock } from '../local-cluster/lock.ts';
import { type ClusterRequest, makeCluster } from '../local-cluster/make-cluster.ts';
import { clusterPaths, requireRights } from '../local-cluster/open-cluster.ts';
import type { ClusterPaths } from '../local-cluster/paths.ts';
import { setAside } from '../local-cluster/set-aside.ts';
import { type Cluster, endpoint, membersOfKind } from '../local-cluster/topology.ts';
import { Progress } from '../progress.ts';
import { machineCluster } from '../reach/machine-cluster.ts';
import type { MachineCluster } from '../reach/reached-cluster.ts';
import { adoptKeys } from '../recovery/adopt-keys.ts';
import { readBackupFile, volumeBackupsAdvice } from '../recovery/find-backup.ts';
import { findBackupAndKeys, type SourceOptions } from '../recovery/from-backup.ts';
import { placeKeys } from '../recovery/keys-file.ts';
import { sharedBucketWarning } from '../recovery/restored-settings.ts';
import { type PlaceOptions, s3Options } from './backup.ts';

export interface RestoreOptions extends SourceOptions, ClusterRequest {
  /** Moves existing data aside. */
  readonly replace?: boolean | undefined;
  /** The file with the key that encrypts the backup's Secrets. */
  readonly key?: string | undefined;
}

export async function backupRestore(source: string, options: RestoreOptions): Promise<void> {
  const progress = new Progress();
  const place = whereToRestore(options);
  if (place.kind === 'machine') {
    const { restoreOnMachine } = await import('../recovery/restore-machine.ts');
    return restoreOnMachine(place, source, options);
  }
  const { paths } = place;
  await withLock(paths.lockFile, async () => {
    const own = clusterExists(paths) ? loadCluster(paths) : undefined;
    const [ownId, ownEpoch] = own ? [own.id, own.epoch ?? 1] : [];
    const { file, manifest, state, keys } = await findBackupAndKeys(source, options, progress, ownId, ownEpoch);
    if (ownId !== undefined && options.keys !== undefined && manifest.clusterId !== ownId)
      throw new CliError(
        `the backup is from another cluster, and --keys cannot replace the keys of the cluster in ${paths.dir}: restore into a new cluster with --dir`,
      );

    const { cluster: before, isNew } = await makeCluster(paths, options);
    if (keys && isNew) {
      placeKeys(paths.dir, keys);
      progress.done(`certificates and tokens go on with the keys of cluster ${keys.clusterId}`);
    }
    requireRights(before);
    refuseRunning(before, paths);
    const pki = new PkiDirectory(paths.pkiDir);
    await pki.init(before.id);
    const { serviceAccountKeyFile } = pki;
    const { apiServer = {} } = before;
    adoptKeys(state, { serviceAccountKeyFile, apiServer }, file, options.key, progress);
    const warning = isNew ? sharedBucketWarning(storedSettingsOf(state), undefined, {}) : undefined;
    if (warning !== undefined) progress.line(warning);
    const aside = clearData(before, paths, options.replace ?? false);
    for (const folder of aside) progress.done(`moved the old data to ${folder}`);
    const epoch = nextEpoch(before, isNew, manifest);
    const cluster: Cluster = { ...before, epoch, formed: true };
    const masters = membersOfKind(cluster, 'master');
    const revision = await seedFolders(state, {
      identity: { clusterId: cluster.id, epoch },
      members: masters.map((master) => ({
        id: master.memberId!,
        name: master.name,
        address: endpoint(master, 'raft'),
      })),
      folders: masters.map((master) => ({ memberId: master.memberId!, dataDir: paths.memberData(master.name) })),
      atLeast: laterRevision(Date.now()),
    });
    saveCluster(paths, cluster);
    progress.done(
      `${masters.length} ${masters.length === 1 ? 'master' : 'masters'} of cluster ${cluster.id} begin at revision ${revision}, epoch ${epoch}`,
    );
  });
  progress.line(volumeBackupsAdvice);
  progress.line('Restored. Start it with "trimast up".');
}

/**
 * Chooses the restore target. A local cluster need not exist yet. @throws CliError for `--kubeconfig`, which implies
 * running masters
 */
function whereToRestore(
  options: RestoreOptions,
): MachineCluster | { readonly kind: 'folder'; readonly paths: ClusterPaths } {
  if (options.kubeconfig !== undefined)
    throw new CliError(
      'a restore needs stopped masters, so it cannot use --kubeconfig: run this command on a master, or run "trimast init --from-backup FILE" on a new machine',
      { exitCode: 2 },
    );
  const paths = clusterPaths(options);
  const isFolder = options.dir !== undefined || Boolean(process.env.TRIMAST_DIR) || clusterExists(paths);
  const machine = new MachinePaths();
  return isFolder || !machine.isMaster ? { kind: 'folder', paths } : machineCluster(machine);
}

/** Reads the whole backup and verifies every checksum before anything is changed. */
export async function readBackup(
  file: string,
  options: PlaceOptions,
): Promise<{ manifest: Manifest; state: OfflineState }> {
  return readBackupFile(file, s3Options(options));
}

/** Returns an epoch higher than both the cluster's and, if it has the same cluster ID, the backup's. */
function nextEpoch(cluster: Cluster, isNew: boolean, manifest: { clusterId: string; epoch: number }): number {
  const known = manifest.clusterId === cluster.id ? manifest.epoch : 0;
  return Math.max(isNew ? 0 : (cluster.epoch ?? 1), known) + 1;
}

function refuseRunning(cluster: Cluster, paths: ClusterPaths): void {
  const running = membersOfKind(cluster, 'master').filter(({ name }) => runningProcess(paths.runDir, name));
  if (running.length === 0) return;
  throw new CliError(
    `${running.map(({ name }) => name).join(', ')} ${running.length === 1 ? 'is' : 'are'} still running, and a restore replaces the state of ` +
      'all masters. Stop the cluster with "trimast down" first, or restore into another cluster with --dir',
  );
}

function clearData(cluster: Cluster, paths: ClusterPaths, replace: boolean): string[] {
  const folders = membersOfKind(cluster, 'master').map(({ name }) => paths.memberData(name));
  const full = folders.filter((folder) => existsSync(folder) && readdirSync(folder).length > 0);
  if (full.length > 0 && !replace) {
    throw new CliError(
      `there is already data in ${full.join(', ')}. Add --replace to move it aside (it is not deleted) and restore the backup`,
    );
  }
  return folders.flatMap((folder) => setAside(folder, 'before-restore') ?? []);
}
