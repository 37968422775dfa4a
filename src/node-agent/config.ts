/** `trimast agent --config F`: the file, as JSON. Relative paths are relative to the file. */
import type { TlsPolicy } from '../lib/tls/server-policy.ts';
import type { HousekeepingSettings } from './housekeeping/housekeeping.ts';
import type { VerificationPolicy } from './images/image-access.ts';
import type { ReservationSettings } from './node/reserved.ts';
import type { PolicySettings } from './pod/node-policy.ts';

/** Under kubelet's names. */
export interface ImageSettings {
  /** A file of kind CredentialProviderConfig, and the folder of the programs that it names. Absent: the node has no credentials of its own. */
  readonly imageCredentialProviderConfig?: string;
  readonly imageCredentialProviderBinDir?: string;
  /** Default NeverVerifyPreloadedImages. */
  readonly imagePullCredentialsVerificationPolicy?: VerificationPolicy;
  readonly preloadedImagesVerificationAllowlist?: readonly string[];
  /** Default 5. */
  readonly maxParallelImagePulls?: number;
}

export interface RegistrySettings {
  /** Default `registry` in `dataDir`. */
  readonly folder?: string;
  /** Default: as much as fits while a fifth of the disk stays free; 0: this node keeps none. */
  readonly maxBytes?: number;
}

/** Takes events of others' agents: Fluentd, Fluent Bit, Docker's log driver. */
export interface LogReceiverSettings {
  /** host:port; the usual port is 24224. */
  readonly listen: string;
  /** The file that holds the key which senders have to know. Absent: whoever reaches the address may send. */
  readonly sharedKeyFile?: string;
  /** Absent: without TLS. */
  readonly tls?: {
    readonly certFile: string;
    readonly keyFile: string;
    /** Senders must have a certificate of this authority. */
    readonly caFile?: string;
  };
}

/** What of a node's configuration is not about where things are: the same for every worker. */
export interface AgentSettings extends ReservationSettings, PolicySettings {
  readonly labels?: Readonly<Record<string, string>>;
  /** Each `KEY[=VALUE]:EFFECT`. They count only when the Node is created. */
  readonly taints?: readonly string[];
  /** For the commands that write containerd's configuration. Default false. */
  readonly seLinux?: boolean;
  readonly tlsPolicy?: TlsPolicy;
  /** Exec, attach and port-forward connections without traffic end after this time. Default never. */
  readonly streamIdleTimeoutMs?: number;
  /** For `/logs/` on the agent's port. Defaults: true, false and `/var/log`. */
  readonly enableSystemLogHandler?: boolean;
  readonly enableSystemLogQuery?: boolean;
  readonly systemLogDir?: string;
  /** Default 110. */
  readonly maxPods?: number;
  /** Sysctls that pods may set beyond those that are safe; `kernel.msg*` stands for all that begin so. */
  readonly allowedUnsafeSysctls?: readonly string[];
  /** Processes and threads that one pod may have; 0 = no limit. Default 4096. */
  readonly podPidsLimit?: number;
  readonly housekeeping?: HousekeepingSettings;
  readonly images?: ImageSettings;
  /** Absent: nobody is listened to. */
  readonly logReceiver?: LogReceiverSettings;
  /** What this node keeps for the cluster's image registry. */
  readonly registry?: RegistrySettings;
  /**
   * Packets to other nodes' pods: in a tunnel only to nodes that are no neighbours on a shared link (`auto`, the default), in a tunnel to all
   * (`always`, for networks that drop addresses which they do not know), or never.
   */
  readonly overlay?: 'auto' | 'always' | 'never';
  /** False leaves pod addresses, routes and masquerading to another CNI plugin. Default true. */
  readonly podNetwork?: boolean;
  /** False leaves Services to kube-proxy or a replacement. Default true. */
  readonly serviceProxy?: boolean;
  /** False leaves NetworkPolicies to other software. Default true. */
  readonly networkPolicy?: boolean;
  /** Whether the agent adds rules for pods to iptables, ufw and firewalld where they drop by default. Default `auto`. */
  readonly hostFirewall?: 'auto' | 'never';
  /** `external`: the machine is of a cloud, whose provider says what it is before any pod comes to it. */
  readonly cloudProvider?: 'external';
  /** Folders for volumes of the class `local`, one for each disk. Absent: one below `dataDir`; none: no such volumes here. */
  readonly disks?: readonly string[];
}

export interface AgentConfig extends AgentSettings {
  readonly nodeName: string;
  readonly dataDir: string;
  /** host:port of every master's gRPC listener. */
  readonly masters: readonly string[];
  readonly tls: {
    readonly caFile: string;
    /** Client and server certificate: common name `system:node:NAME`, organization `system:nodes`, the node's address as SAN. */
    readonly certFile: string;
    readonly keyFile: string;
  };
  /** The node's own address (InternalIP); the agent's HTTPS server listens there on `port`. */
  readonly address: string;
  /** The node's addresses of the other family (InternalIPs too). */
  readonly moreAddresses?: readonly string[];
  /** Default 10250. */
  readonly port: number;
  readonly runtime:
    | {
        readonly kind: 'containerd';
        readonly socket: string;
        /** Where containerd reads its CNI configuration; the agent writes the pod network there once it knows the node's range. */
        readonly cniConfDir: string;
        /** containerd's `bin_dir`, for `podNetwork: false`. Default /opt/cni/bin. */
        readonly cniBinDir?: string;
        /** Root of pod logs: `<dir>/<namespace>_<name>_<uid>/<container>/<n>.log`. Default /var/log/pods. */
        readonly podLogsDir: string;
        /** Gets a link to each container's log. Default: `containers` beside `podLogsDir`. */
        readonly containerLogsDir?: string;
        /** Parent cgroup of all pods, e.g. `/trimast-1a2b3c-worker-1`. */
        readonly cgroupParent: string;
        /**
         * How registries are reached: `HOST/hosts.toml`, in containerd's own form. containerd itself reads `dataDir/registries` (its `config_path`), where the
         * agent writes the same with the cluster's other nodes before it. Absent: containerd does not ask other nodes.
         */
        readonly registriesDir?: string;
      }
    | {
        readonly kind: 'hollow';
        /** How many nodes this process plays: NAME-1 to NAME-N, or just NAME for 1. Certificates: `hollowCertDir/NAME-i.{crt,key}` when N > 1. */
        readonly nodes: number;
        readonly certDir?: string;
      };
  /** A folder of manifests of pods that the node runs by itself, without any master. Absent: none. */
  readonly staticPodPath?: string;
  /** Where this node answers for the cluster's names; its pods ask there. Absent: no DNS of the cluster's. */
  readonly clusterDns?: readonly string[];
  /** What the node asks for names, for pods that ask the same; default /etc/resolv.conf, or what systemd-resolved asks where that stands in between. */
  readonly resolvConf?: string;
  /** For names that are not the cluster's. */
  readonly dns?: {
    /** `address` or `address:port`; default what the node itself asks. */
    readonly servers?: readonly string[];
    /** By domain: who is asked for what ends with it. */
    readonly stubDomains?: Readonly<Record<string, readonly string[]>>;
  };
  readonly clusterDomain: string;
  /** More names (host:port) of the built-in registry, besides those that the cluster publishes. */
  readonly imageRegistries?: readonly string[];
}
