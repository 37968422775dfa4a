/**
 * A cluster as commands see it: who its masters are, and as whom they are asked. It lies in a folder (`trimast up`), this machine is one of its masters, or
 * all that is known is a kubeconfig. Commands need not care which; what only makes sense somewhere asks for `kind`.
 */
import type { ClusterAccess } from '../../client/kubeconfig.ts';
import type { BackupConfig, MasterConfig } from '../../server/config.ts';
import type { MachinePaths } from '../install/machine-paths.ts';
import type { ClusterPaths } from '../local-cluster/paths.ts';
import type { Cluster } from '../local-cluster/topology.ts';

/** Each address is host:port. */
export interface ReachedMaster {
  readonly id: number;
  readonly name: string;
  readonly apiAddress: string;
  readonly grpcAddress: string;
  readonly raftAddress: string;
  /** Empty or absent: it has none. */
  readonly etcdAddress?: string;
}

/** An administrator's certificate (or token) and the CA of the cluster, in PEM. */
export type Identity = Omit<ClusterAccess, 'server' | 'serverName' | 'namespace'>;

interface Reached {
  /** For sentences: "the cluster of this machine". */
  readonly description: string;
  readonly identity: Identity;
  /** Also those that are down. @throws CliError when only the cluster can tell, and does not answer */
  masters(): Promise<readonly ReachedMaster[]>;
  /** How the Kubernetes API is reached now. */
  api(): Promise<ClusterAccess>;
  /** For kubectl. */
  readonly kubeconfig: string;
  /** Where the cluster's CA and its keys lie; undefined where there are none. */
  readonly pkiDir: string | undefined;
  /** Where backups go that name no other place. */
  readonly backupsDir: string;
  /** As the masters make them by themselves. */
  readonly backup: BackupConfig | undefined;
}

export interface FolderCluster extends Reached {
  readonly kind: 'folder';
  readonly cluster: Cluster;
  readonly paths: ClusterPaths;
}

export interface MachineCluster extends Reached {
  readonly kind: 'machine';
  /** Of the master on this machine; its paths are absolute. */
  readonly config: MasterConfig;
  readonly paths: MachinePaths;
}

export interface RemoteCluster extends Reached {
  readonly kind: 'kubeconfig';
}

export type ReachedCluster = FolderCluster | MachineCluster | RemoteCluster;
