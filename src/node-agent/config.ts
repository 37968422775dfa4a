/** The JSON configuration file of `trimast agent --config FILE`. Relative paths are relative to that file. */
import type { TlsPolicy } from '../lib/tls/server-policy.ts';
import type { HousekeepingSettings } from './housekeeping/housekeeping.ts';
import type { VerificationPolicy } from './images/image-access.ts';
import type { ReservationSettings } from './node/reserved.ts';
import type { PolicySettings } from './pod/node-policy.ts';

/** Settings for image pulls. The fields have the same names as kubelet's settings. */
export interface ImageSettings {
  /**
   * A CredentialProviderConfig file, and the directory of the plugins that it names. If absent, the node has no
   * registry credentials of its own.
   */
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
  /** Default: as much as fits while a fifth of the disk stays free. With 0, this node stores no registry blobs. */
  readonly maxBytes?: number;
}

/** Settings of the receiver for log events from other software, such as Fluentd, Fluent Bit and Docker's log driver. */
export interface LogReceiverSettings {
  /** host:port; the usual port is 24224. */
  readonly listen: string;
  /** The file with the shared key that senders must know. If absent, senders need no key. */
  readonly sharedKeyFile?: string;
  /** If absent, the receiver does not use TLS. */
  readonly tls?: {
    readonly certFile: string;
    readonly keyFile: string;
    /** Senders must present a certificate signed by this CA. */
    readonly caFile?: string;
  };
}

/** The part of an agent's configuration that does not depend on the node, and can be the same for every worker. */
export interface AgentSettings extends ReservationSettings, PolicySettings {
  readonly labels?: Readonly<Record<string, string>>;
  /** Each is `KEY[=VALUE]:EFFECT`. They are applied only when the Node is created. */
  readonly taints?: readonly string[];
  /** Whether the commands that write containerd's configuration enable SELinux in it. Default false. */
  readonly seLinux?: boolean;
  readonly tlsPolicy?: TlsPolicy;
  /**
   * The idle timeout of exec, attach and port-forward connections. Closing can take up to twice as long. Default: no
   * timeout.
   */
  readonly streamIdleTimeoutMs?: number;
  /**
   * This field and the next two configure `/logs/` on the agent's port. Their defaults are true, false and `/var/log`.
   */
  readonly enableSystemLogHandler?: boolean;
  readonly enableSystemLogQuery?: boolean;
  readonly systemLogDir?: string;
  /** Default 110. */
  readonly maxPods?: number;
  /** Sysctls that pods may set in addition to the safe ones. A trailing `*`, as in `kernel.msg*`, matches a prefix. */
  readonly allowedUnsafeSysctls?: readonly string[];
  /** Processes and threads that one pod may have; 0 = no limit. Default 4096. */
  readonly podPidsLimit?: number;
  /** Whether the pods' cgroup gets a limit that excludes the reserved memory. Default false. */
  readonly enforceReservedMemory?: boolean;
  /** Whether the agent raises host-wide sysctls, unless it shares another host's kernel. Default false. */
  readonly tuneKernel?: boolean;
  readonly housekeeping?: HousekeepingSettings;
  readonly images?: ImageSettings;
  /** If absent, the log receiver is disabled. */
  readonly logReceiver?: LogReceiverSettings;
  /** This node's storage for the built-in image registry. */
  readonly registry?: RegistrySettings;
  /**
   * When traffic to other nodes' pods is tunneled. `auto` (the default): only to nodes that are not on the same link.
   * `always`: to all nodes, for networks that drop unknown addresses. `never`: to none.
   */
  readonly overlay?: 'auto' | 'always' | 'never';
  /** False leaves pod addresses, routes and masquerading to another CNI plugin. Default true. */
  readonly podNetwork?: boolean;
  /** False leaves Services to kube-proxy or a replacement. Default true. */
  readonly serviceProxy?: boolean;
  /** False leaves NetworkPolicies to other software. Default true. */
  readonly networkPolicy?: boolean;
  /**
   * Whether the agent adds rules that accept pod traffic to iptables, ufw or firewalld when that firewall drops packets
   * by default. Default `auto`.
   */
  readonly hostFirewall?: 'auto' | 'never';
  /** `external`: a cloud provider initializes the Node before pods are scheduled to it. */
  readonly cloudProvider?: 'external';
  /**
   * Directories for volumes of the `local` class, one per disk. Default: one under `dataDir`. An empty list disables
   * these volumes on the node.
   */
  readonly disks?: readonly string[];
}

export interface AgentConfig extends AgentSettings {
  readonly nodeName: string;
  readonly dataDir: string;
  /** The initial gRPC addresses (host:port) of the masters. The agent discovers the others from any running master. */
  readonly masters: readonly string[];
  readonly tls: {
    readonly caFile: string;
    /**
     * Client and server certificate: common name `system:node:NAME`, organization `system:nodes`, the node's address as
     * SAN.
     */
    readonly certFile: string;
    readonly keyFile: string;
  };
  /** The node's own address (InternalIP); the agent's HTTPS server listens there on `port`. */
  readonly address: string;
  /** The node's addresses of the other IP family, also published as InternalIPs. */
  readonly moreAddresses?: readonly string[];
  /** The host's public address behind a one-to-one NAT, published as ExternalIP. */
  readonly externalAddress?: string | undefined;
  /** Default 10250. */
  readonly port: number;
  readonly runtime:
    | {
        readonly kind: 'containerd';
        readonly socket: string;
        /**
         * containerd's CNI configuration directory. Unless `podNetwork` is false, the agent writes the pod network's
         * configuration there once it knows the node's pod CIDR.
         */
        readonly cniConfDir: string;
        /** containerd's `bin_dir`, for `podNetwork: false`. Default /opt/cni/bin. */
        readonly cniBinDir?: string;
        /**
         * The root directory of pod logs: `<dir>/<namespace>_<name>_<uid>/<container>/<n>.log`. kubelet uses
         * `/var/log/pods`.
         */
        readonly podLogsDir: string;
        /** The directory for the symlinks to container logs. Default: `containers` beside `podLogsDir`. */
        readonly containerLogsDir?: string;
        /** Parent cgroup of all pods, e.g. `/trimast-1a2b3c-worker-1`. */
        readonly cgroupParent: string;
        /**
         * The registry configuration, as `HOST/hosts.toml` in containerd's format. The agent copies it to
         * `dataDir/registries` (containerd's `config_path`) and adds the cluster's other nodes as the first mirror. If
         * absent, containerd does not pull from other nodes.
         */
        readonly registriesDir?: string;
      }
    | {
        readonly kind: 'hollow';
        /**
         * The number of nodes that this process simulates: NAME-1 to NAME-N, or just NAME for 1. When N > 1, their
         * certificates are `certDir/NAME-i.{crt,key}`.
         */
        readonly nodes: number;
        readonly certDir?: string;
      };
  /**
   * A directory of static pod manifests, which the node runs even without a master. If absent, there are no static
   * pods.
   */
  readonly staticPodPath?: string;
  /** The addresses on which this node serves cluster DNS to its pods. If absent, there is no cluster DNS. */
  readonly clusterDns?: readonly string[];
  /**
   * The node's resolver configuration, for pods that inherit it. Default: /etc/resolv.conf, or systemd-resolved's
   * upstream configuration if the host uses its stub resolver.
   */
  readonly resolvConf?: string;
  /** The upstream servers for names outside the cluster domain. */
  readonly dns?: {
    /** `address` or `address:port`. Default: the node's own nameservers. */
    readonly servers?: readonly string[];
    /** Maps a domain to the servers that resolve the names in it. */
    readonly stubDomains?: Readonly<Record<string, readonly string[]>>;
  };
  readonly clusterDomain: string;
  /** More names (host:port) of the built-in registry, besides those that the cluster publishes. */
  readonly imageRegistries?: readonly string[];
}
