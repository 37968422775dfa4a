/** Supplies the facts that `trimast doctor` checks on a master. It needs no quorum, so it works without a leader. */
import { basename, dirname, join } from 'node:path';
import type { Node } from '../api/generated/types/core-v1.ts';
import { openTarget, parseBackupName } from '../backup/index.ts';
import { readBackups } from '../doctor/checks/backups.ts';
import { type Host, nodeTargets, targetAt } from '../doctor/inspect-host.ts';
import { destinationWarning, readEpochs } from './backup-epochs.ts';
import { knownMembers } from './cluster/member-directory.ts';
import type { MasterConfig } from './config.ts';

/** `current` returns the configuration with the current cluster settings applied. */
export function masterHost(config: MasterConfig, nodes: () => Promise<readonly Node[]>, current = () => config): Host {
  const { name, dataDir, tls, clusterId, memberId, epoch = 1 } = config;
  const epochs = new Map<string, number>();
  return {
    role: 'master',
    name,
    address: targetAt(config.members.find(({ id }) => id === memberId)!.apiAddress).host,
    dataDir,
    certificateFiles: [tls.certFile, tls.caFile],
    // The lifeline port is left out: it never accepts connections, so each probe would stay in its backlog forever.
    targets: async () => [
      ...knownMembers(config)
        .filter(({ id }) => id !== memberId)
        .flatMap(({ apiAddress, grpcAddress, raftAddress }) => [apiAddress, grpcAddress, raftAddress].map(targetAt)),
      ...nodeTargets(await nodes(), name),
    ],
    async backups() {
      const { backup } = current();
      const target = openTarget(backup?.to ?? defaultBackupsDir(dataDir), backup?.s3);
      const named = (await target.list()).flatMap((stored) => parseBackupName(stored.name) ?? []);
      const ofCluster = named.filter((one) => one.clusterId === clusterId);
      // Backups of other epochs never expire, so only those of this epoch are read again to detect damage.
      const own = new Set([...epochs.keys()].filter((backupName) => epochs.get(backupName) === epoch));
      const all = await readEpochs(target, ofCluster, epochs, own);
      const ignored = all.filter(
        (one) => one.epoch === 'damaged' || (typeof one.epoch === 'number' && one.epoch !== epoch),
      );
      return {
        ...(await readBackups(target, clusterId, backup?.schedule, new Set(ignored.map((one) => one.name)))),
        notBefore: backup?.notBefore,
        warning: destinationWarning(all, epoch, target.description),
      };
    },
  };
}

/**
 * Returns the default directory of `backup create`: beside `master/` on a machine, and beside `data/` in a cluster of
 * `trimast up`.
 */
function defaultBackupsDir(dataDir: string): string {
  const parent = dirname(dataDir);
  return join(basename(parent) === 'data' ? dirname(parent) : parent, 'backups');
}
