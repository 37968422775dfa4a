/** `trimast master --config F`: the file, as JSON. Relative paths are relative to the file. */

import type { ApiServerConfig } from '../apiserver/config.ts';
import type { Compression, S3Options } from '../backup/index.ts';
import type { TlsPolicy } from '../lib/tls/server-policy.ts';
import type { BgpConfig } from '../network/bgp/config.ts';

export interface MasterMember {
  /** Raft member id, 1 or more, never used again for another machine. */
  readonly id: number;
  readonly name: string;
  /** host:port of each listener, as other machines reach it. */
  readonly apiAddress: string;
  readonly grpcAddress: string;
  readonly raftAddress: string;
  /** Where etcd's clients connect (etcd's port is 2379). Absent: this master has no etcd interface. */
  readonly etcdAddress?: string;
}

export interface MasterConfig {
  readonly name: string;
  readonly clusterId: string;
  /** Goes up by one when the cluster is recovered or restored; default 1. */
  readonly epoch?: number;
  readonly memberId: number;
  /**
   * Somebody has said that a new cluster begins (`up` and `trimast init` do): this master, without data, begins it together with all others of
   * `members`, as soon as each of them answers and none has data. Where one has, this master has lost its disk and is taken in anew. Absent: the
   * same, as in files of earlier versions; false: never. Once the cluster stands, `join` should take its place.
   */
  readonly found?: boolean;
  /** The cluster exists: an empty data folder means that this master comes to it (again), and never that it may found it. */
  readonly join?: boolean;
  /**
   * All other masters have answered for this long, and lost their data: then this one goes on alone with what it has, and takes them in anew. Default never:
   * somebody has to say `trimast recover`.
   */
  readonly recoverAfterMs?: number;
  /** Made when missing; default `identity.key` in `dataDir`. */
  readonly identityKeyFile?: string;
  readonly dataDir: string;
  /**
   * An IP address of this machine at which its ports listen, `::` for every one. Default: the host of each port's own address, and 127.0.0.1 beside it; every
   * address where that host is a name.
   */
  readonly listen?: string;
  /** All masters, this one included. */
  readonly members: readonly MasterMember[];
  readonly tls: {
    readonly caFile: string;
    /** Server and client certificate of this master (organizations `trimast:masters` and `system:masters`). */
    readonly certFile: string;
    readonly keyFile: string;
  };
  readonly tlsPolicy?: TlsPolicy;
  /** The account that this master runs as on a host of `init` or `join`. Default: whoever starts it. */
  readonly user?: 'trimast' | 'root';
  /** Hosts that join get the settings of `init --hardened`. */
  readonly hardened?: boolean;
  /** Names and addresses beyond the masters' own by which clients reach the API, such as that of a load balancer: in every master's certificate. */
  readonly apiNames?: readonly string[];
  /** Signs service-account tokens. */
  readonly serviceAccountKeyFile: string;
  readonly network: {
    readonly podCidr: string;
    /** Nodes get their ranges from these once `podCidr` is used up. */
    readonly additionalPodCidrs?: readonly string[];
    /** Length of each node's own range within `podCidr`. */
    readonly nodeCidrMaskSize: number;
    readonly serviceCidr: string;
    readonly clusterDomain: string;
    /** Addresses on a link of the nodes that Services of type LoadBalancer are given: `192.0.2.16/28`, `192.0.2.20-192.0.2.40`. Default none. */
    readonly loadBalancerPools?: readonly string[];
    /** Without a pool or a cloud, LoadBalancer Services are served on the nodes' own addresses. Default false. */
    readonly nodeLoadBalancers?: boolean;
    /** The pools are not on a link of the nodes: nodes announce them to these routers. */
    readonly bgp?: BgpConfig;
    /** Of pod traffic between nodes. Absent: each node keeps its last setting, at first `none`. */
    readonly encryption?: 'wireguard' | 'none';
    /** An address on the masters' link that the leading one has, with the port of its API. Needs the right to change addresses. */
    readonly virtualAddress?: string;
  };
  /** The cloud that the machines are of: a program that serves `trimast.cloud.v1`. */
  readonly cloud?: CloudConfig;
  readonly nodeLifecycle?: {
    /** A node is not ready this long after its last heartbeat; default 10,000. */
    readonly graceMs?: number;
    /** Pods leave a node that has not been ready for this long; default 5 * 60,000, as in Kubernetes' tolerations. */
    readonly evictionMs?: number;
  };
  /** Of this master's host: a connection by which the others notice at once that its process has ended; default any that is free. */
  readonly lifelinePort?: number;
  /** Between two rounds in which a master reads its own log, snapshot and state again, in search of damage; default 10 minutes. */
  readonly scrubPauseMs?: number;
  /** The shortest election timeout; the longest is twice that. Default 150. */
  readonly electionTimeoutMs?: number;
  /** Writes that add data are refused at this size of the store. Default: derived from the memory limit. */
  readonly storeQuotaBytes?: number;
  /** The leader makes backups by itself. */
  readonly backup?: BackupConfig;
  /** Of the API server: auditing, and who else tells who somebody is and what they may do. */
  readonly apiServer?: ApiServerConfig;
  /** A KubeSchedulerConfiguration: which rules find pods their nodes. Absent: the default ones. */
  readonly schedulerConfigFile?: string;
  /** What does not run on this leader because somebody else does it: `scheduler`, `controllers`, or single controllers by name. */
  readonly disable?: readonly string[];
  /** Certificates of members that this master signs. */
  readonly certificates?: {
    /** They are renewed after two thirds of it. Default 525,600 (a year), at least 1. */
    readonly lifeMinutes?: number;
  };
  /** The cluster's authority: what members, joining machines and certificate signing requests are signed with. Absent: this master signs nothing. */
  readonly signing?: { readonly certFile: string; readonly keyFile: string };
  /** Who this master is to aggregated API servers, and the CA by which they know it. Absent: there is no aggregation. */
  readonly frontProxy?: { readonly caFile: string; readonly certFile: string; readonly keyFile: string };
}

export type { ApiServerConfig };

export interface CloudConfig {
  /** `unix:PATH` on this machine, or `HOST:PORT` with mutual TLS. */
  readonly address: string;
  /** Whom its certificate is from; default the cluster's authority. */
  readonly caFile?: string;
  /** Default 10. */
  readonly callsPerSecond?: number;
  /** Default 60,000. */
  readonly timeoutMs?: number;
  /** A machine of a node group may go when its node has been little used for so long; default 10 * 60,000. */
  readonly emptyNodeMs?: number;
}

export interface BackupConfig {
  /** `6h`, or five cron fields in UTC such as `30 3 * * *`. */
  readonly schedule: string;
  /** A folder, the same on every master or one on each, or `s3://bucket/prefix`. */
  readonly to: string;
  /** Backups kept; default 7. */
  readonly keep?: number;
  /** Only scheduled backups count for the schedule and for `keep`. Default false. */
  readonly keepManual?: boolean;
  /** A backup to a directory fails instead of leaving less free space than this. Default 0. */
  readonly minFreeBytes?: number;
  /** RFC 3339. The first backup waits until then. */
  readonly notBefore?: string;
  /** Default zstd. */
  readonly compression?: Compression;
  /** Endpoint, region and credentials file; the environment (AWS_...) where they are absent. */
  readonly s3?: S3Options;
}
