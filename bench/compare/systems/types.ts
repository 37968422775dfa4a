import type { ClusterAccess } from '../../../src/client/kubeconfig.ts';
import type { TlsFiles } from '../../../src/lib/grpc/service.ts';

/** Three members that serve etcd's API. */
export interface RunningStore {
  /** `address` is `host:port`. */
  readonly members: readonly { readonly address: string; readonly pid: number }[];
  readonly tls: TlsFiles;
  stop(): Promise<void>;
}

export interface RunningCluster {
  /** Of one API server, without a load balancer. Of Trimast a follower. */
  readonly access: ClusterAccess;
  /** All processes of the control plane. */
  readonly controlPlane: readonly number[];
  /** The processes that would share a master's machine, for each master that runs in full. */
  readonly masters: readonly (readonly number[])[];
  /** The process that plays the nodes. */
  readonly simulator: number | undefined;
  /** What all masters' heaps hold, without garbage. */
  liveHeapBytes?(): Promise<number>;
  /** SIGKILL. Resolves with the way to a master that is left. */
  killLeader?(): Promise<ClusterAccess>;
  stop(): Promise<void>;
}
