/**
 * A cluster as commands see it: its masters, and the credentials for calling them. It is a local cluster, the cluster
 * of this host's master, or one known only by a kubeconfig. Commands that depend on the difference check `kind`.
 */
import type { ClusterAccess } from '../../client/kubeconfig.ts';
import type { BackupConfig, MasterConfig } from '../../server/config.ts';
import type { MachinePaths } from '../install/machine-paths.ts';
import type { ClusterPaths } from '../local-cluster/paths.ts';
import type { Cluster } from '../local-cluster/topology.ts';
import type { MasterStatus } from './master-questions.ts';

/** Each address is host:port. */
export interface ReachedMaster {
  readonly id: number;
  readonly name: string;
  readonly apiAddress: string;
  readonly grpcAddress: string;
  readonly raftAddress: string;
  /** Empty or absent if the master does not serve the etcd API. */
  readonly etcdAddress?: string;
}

/** The client's credentials, such as an administrator's certificate or token, and the cluster's CA. */
export type Identity = Omit<ClusterAccess, 'server' | 'serverName' | 'namespace'>;

interface Reached {
  /** A phrase for messages, such as "the cluster of this machine". */
  readonly description: string;
  readonly identity: Identity;
  /**
   * Returns all masters, including those that are down. @throws CliError if the list must come from the API and that
   * request fails
   */
  masters(): Promise<readonly ReachedMaster[]>;
  /** Returns the server address and the current credentials for the Kubernetes API. */
  api(): Promise<ClusterAccess>;
  /** The path of the kubeconfig, for kubectl. From `KUBECONFIG`, it may be a colon-separated list. */
  readonly kubeconfig: string;
  /** The directory with the cluster's CA and keys, or undefined if the cluster is known only by a kubeconfig. */
  readonly pkiDir: string | undefined;
  /** The default backup target. */
  readonly backupsDir: string;
  /** The masters' backup schedule. Undefined if there is none, or if the cluster is known only by a kubeconfig. */
  readonly backup: BackupConfig | undefined;
}

export interface FolderCluster extends Reached {
  readonly kind: 'folder';
  readonly cluster: Cluster;
  readonly paths: ClusterPaths;
}

export interface MachineCluster extends Reached {
  readonly kind: 'machine';
  /** The configuration of this host's master, with absolute paths. */
  readonly config: MasterConfig;
  readonly paths: MachinePaths;
}

export interface RemoteCluster extends Reached {
  readonly kind: 'kubeconfig';
  /** Returns the status that `masters` got from the kubeconfig's server, which may be a load balancer. */
  serverStatus?(): Promise<MasterStatus>;
}

export type ReachedCluster = FolderCluster | MachineCluster | RemoteCluster;
