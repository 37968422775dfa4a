/** Accesses a local cluster, created by `trimast up`. */
import { existsSync, readFileSync } from 'node:fs';
import { loadKubeconfig } from '../../client/kubeconfig.ts';
import { type CertificateFiles, PkiDirectory } from '../../pki/pki-directory.ts';
import { loadMasterConfig } from '../../server/load-config.ts';
import { withLocalCopy } from '../../server/settings/local-copy.ts';
import { settingsFiles } from '../../server/settings/overlay.ts';
import type { ClusterPaths } from '../local-cluster/paths.ts';
import { type Cluster, endpoint, membersOfKind } from '../local-cluster/topology.ts';
import type { FolderCluster, Identity, ReachedMaster } from './reached-cluster.ts';

export function folderCluster(cluster: Cluster, paths: ClusterPaths): FolderCluster {
  return {
    kind: 'folder',
    cluster,
    paths,
    description: `the cluster in ${paths.dir}`,
    get identity() {
      return identityOf(new PkiDirectory(paths.pkiDir).files('admin'));
    },
    masters: async () => mastersOf(cluster),
    api: async () => loadKubeconfig(paths.kubeconfig),
    kubeconfig: paths.kubeconfig,
    pkiDir: paths.pkiDir,
    backupsDir: paths.backupsDir,
    get backup() {
      const hasCopy = ({ name }: { name: string }) =>
        existsSync(settingsFiles({ name, dataDir: '', identityKeyFile: paths.identityKeyFile(name) }).copy);
      const master = membersOfKind(cluster, 'master').find(hasCopy);
      return master ? withLocalCopy(loadMasterConfig(paths.configFile(master.name))).backup : cluster.backup;
    },
  };
}

export function mastersOf(cluster: Cluster): ReachedMaster[] {
  return membersOfKind(cluster, 'master').map((master) => ({
    id: master.memberId!,
    name: master.name,
    apiAddress: endpoint(master, 'api'),
    grpcAddress: endpoint(master, 'grpc'),
    raftAddress: endpoint(master, 'raft'),
    ...(master.ports.etcd !== undefined && { etcdAddress: endpoint(master, 'etcd') }),
  }));
}

export function identityOf({ caFile, certFile, keyFile }: CertificateFiles): Identity {
  const [ca, cert, key] = [caFile, certFile, keyFile].map((file) => readFileSync(file, 'utf8'));
  return { ca, cert, key };
}
