/** The fields of agent.json, for checks and docs/reference/configuration.md. */

import { clientTlsFields } from '../lib/config/common-fields.ts';
import { type FieldsOf, largest, type Value } from '../lib/config/fields.ts';
import { tlsPolicyField } from '../lib/tls/server-policy.ts';
import type { AgentConfig, AgentSettings, ImageSettings, LogReceiverSettings, RegistrySettings } from './config.ts';
import type { HousekeepingSettings } from './housekeeping/housekeeping.ts';
import { defaultImageGcThresholds } from './housekeeping/image-gc-thresholds.ts';

const text: Value = { type: 'text' };
const texts: Value = { type: 'list', of: text };
const amounts: Value = { type: 'map', of: text };
const percent = { type: 'number', min: 0, max: 100 } as const;
const count = { type: 'number', min: 1, max: largest } as const;
const containerd = { field: 'kind', is: 'containerd' } as const;
const hollow = { field: 'kind', is: 'hollow' } as const;

const housekeeping = {
  evictionHard: {
    ...amounts,
    default:
      '`memory.available` 100Mi, `nodefs.available` 10%, `nodefs.inodesFree` 5%, `imagefs.available` 15%, `pid.available` 10%',
    meaning:
      'Pods are evicted when a resource falls below its threshold, as in kubelet. Setting this replaces all default thresholds.',
  },
  evictionSoft: {
    ...amounts,
    meaning:
      'Thresholds like those of `evictionHard` that evict pods only after a grace period, and let them stop gracefully.',
  },
  evictionSoftGracePeriodSeconds: {
    type: 'map',
    of: { type: 'number', min: 0, max: largest },
    meaning:
      'How long each soft threshold must stay crossed: `{"memory.available": 90}`. Every soft threshold needs an entry.',
  },
  evictionMaxPodGracePeriodSeconds: {
    type: 'number',
    min: 0,
    max: largest,
    default: 'no limit',
    meaning: "Caps a pod's `terminationGracePeriodSeconds` in a soft eviction.",
  },
  evictionMinimumReclaim: {
    ...amounts,
    meaning: 'Once a threshold is crossed, evictions continue until this much more than the threshold is available.',
  },
  evictionPressureTransitionSeconds: {
    type: 'number',
    min: 0,
    max: largest,
    default: '300',
    meaning: 'How long a pressure condition remains after the pressure has ended.',
  },
  imageGcHighThresholdPercent: {
    ...percent,
    default: String(defaultImageGcThresholds.highPercent),
    meaning: 'Image garbage collection starts at this disk usage.',
  },
  imageGcLowThresholdPercent: {
    ...percent,
    default: String(defaultImageGcThresholds.lowPercent),
    meaning: 'Image garbage collection stops at this disk usage.',
  },
  imageMaximumGcAgeSeconds: {
    type: 'number',
    min: 120,
    max: largest,
    default: 'no limit',
    meaning:
      'Pulled images that stay unused for this long are removed, whatever the disk usage. A restart of the agent resets the timer.',
  },
  containerLogMaxBytes: { ...count, default: '10485760', meaning: "A container's log is rotated at this size." },
  containerLogMaxFiles: {
    ...count,
    default: '5',
    meaning: 'Maximum number of log files per container, including the current one; at least 2.',
  },
  unsentLogMaxBytes: {
    ...count,
    default: '2147483648',
    meaning:
      'Disk limit for unsent logs and logs of deleted pods. Beyond it the oldest are dropped, and receivers are told which lines are missing.',
  },
  removedPodLogSeconds: {
    type: 'number',
    min: 0,
    max: largest,
    default: '3600',
    meaning: 'How long the logs of deleted pods stay readable.',
  },
} satisfies FieldsOf<HousekeepingSettings>;

const images = {
  imageCredentialProviderConfig: {
    type: 'path',
    exists: true,
    meaning: 'A `CredentialProviderConfig` file. If unset, the node has no registry credentials of its own.',
  },
  imageCredentialProviderBinDir: {
    type: 'path',
    exists: true,
    meaning: 'Directory of the credential provider binaries.',
  },
  imagePullCredentialsVerificationPolicy: {
    type: 'text',
    values: ['NeverVerify', 'NeverVerifyPreloadedImages', 'NeverVerifyAllowlistedImages', 'AlwaysVerify'],
    default: 'NeverVerifyPreloadedImages',
    meaning: 'Whether a pod needs its own pull credentials to use an image that is already on the node.',
  },
  preloadedImagesVerificationAllowlist: { ...texts, meaning: 'Images for `NeverVerifyAllowlistedImages`.' },
  maxParallelImagePulls: { ...count, default: '5', meaning: 'Maximum number of concurrent image pulls.' },
} satisfies FieldsOf<ImageSettings>;

const registry = {
  folder: {
    type: 'path',
    default: '`registry` in `dataDir`',
    meaning: 'Directory for blobs, possibly on a separate disk.',
  },
  maxBytes: {
    type: 'number',
    min: 0,
    max: largest,
    default: 'as much as fits while a fifth of the disk stays free',
    meaning: 'Size limit for blobs; with 0 this node stores none.',
  },
} satisfies FieldsOf<RegistrySettings>;

const logReceiver = {
  listen: { type: 'address', required: true, meaning: 'Address to listen on. The usual port is 24224.' },
  sharedKeyFile: {
    type: 'path',
    exists: true,
    meaning: 'File with the shared key that senders must know. If unset, senders need no key.',
  },
  tls: {
    type: 'object',
    fields: {
      certFile: { type: 'path', exists: true, required: true, meaning: 'Server certificate of the receiver, PEM.' },
      keyFile: { type: 'path', exists: true, required: true, meaning: 'Private key of the certificate, PEM.' },
      caFile: { type: 'path', exists: true, meaning: 'Require client certificates from this CA, PEM.' },
    },
    meaning: 'TLS settings. If unset, connections are not encrypted.',
  },
} satisfies FieldsOf<LogReceiverSettings>;

/** The node-independent fields, which the file given to `up --agent-config` may also contain. */
export const agentSettingFields = {
  labels: { ...amounts, meaning: 'Labels of the node, set at every start of the agent.' },
  taints: {
    ...texts,
    meaning: 'Taints that the Node is created with, each `KEY[=VALUE]:EFFECT`. Change them later with `kubectl taint`.',
  },
  systemReserved: {
    ...amounts,
    meaning: 'Resources reserved for the system and subtracted from allocatable: `{"cpu": "200m", "memory": "500Mi"}`.',
  },
  kubeReserved: { ...amounts, meaning: 'Resources reserved for cluster components and subtracted from allocatable.' },
  enforceReservedMemory: {
    type: 'boolean',
    default: 'false; `init` and `join` write true',
    meaning: 'Keep pods out of the memory in `systemReserved` and `kubeReserved`, with a limit on their cgroup.',
  },
  tuneKernel: {
    type: 'boolean',
    default: 'false; `init` and `join` write true',
    meaning: 'Raise the [kernel settings](../operate/nodes.md#kernel-settings) that a node needs.',
  },
  reservedSystemCPUs: {
    type: 'text',
    meaning:
      'CPUs that are never assigned exclusively, such as `0-1,8`. Their count replaces `cpu` in `systemReserved` and `kubeReserved`.',
  },
  cpuManagerPolicy: {
    type: 'text',
    values: ['none', 'static'],
    default: 'none',
    meaning:
      '`static` gives [exclusive CPUs](../use/pods.md#exclusive-cpus) to Guaranteed pods that request whole CPUs.',
  },
  cpuManagerPolicyOptions: {
    type: 'list',
    of: { type: 'text', values: ['full-pcpus-only', 'strict-cpu-reservation'] },
    meaning: '`full-pcpus-only` assigns only whole cores. `strict-cpu-reservation` keeps pods off the reserved CPUs.',
  },
  swapBehavior: {
    type: 'text',
    values: ['NoSwap', 'LimitedSwap'],
    default: 'NoSwap',
    meaning: '`LimitedSwap` lets Burstable pods use swap in proportion to their memory request. It needs cgroup v2.',
  },
  defaultSeccompProfile: {
    type: 'text',
    values: ['RuntimeDefault', 'Unconfined'],
    default: 'RuntimeDefault',
    meaning: "The seccomp profile of containers that specify none. kubelet's default is `Unconfined`.",
  },
  seLinux: {
    type: 'boolean',
    default: 'false',
    meaning:
      "Makes `init`, `join` and `up` set containerd's `enable_selinux`. The host needs the package `container-selinux`.",
  },
  maxContainerRestartSeconds: {
    type: 'number',
    min: 1,
    max: 300,
    default: '300',
    meaning:
      "The longest backoff between restarts of a container, like kubelet's `crashLoopBackOff.maxContainerRestartPeriod`.",
  },
  maxPods: { ...count, default: '110', meaning: 'Maximum number of pods on this node.' },
  allowedUnsafeSysctls: {
    ...texts,
    meaning: 'Sysctls that pods may set in addition to the safe ones. A trailing `*` matches a prefix: `kernel.msg*`.',
  },
  podPidsLimit: {
    type: 'number',
    min: 0,
    max: largest,
    default: '4096',
    meaning: 'Maximum number of processes and threads per pod, or 0 for no limit.',
  },
  tlsPolicy: tlsPolicyField,
  enableSystemLogHandler: {
    type: 'boolean',
    default: 'true',
    meaning: "Serve the files in `systemLogDir` at `/logs/` on the agent's port.",
  },
  enableSystemLogQuery: {
    type: 'boolean',
    default: 'false',
    meaning: "Also serve `/logs/?query=SERVICE` from the host's journal.",
  },
  systemLogDir: { type: 'path', default: '`/var/log`', meaning: 'The directory that `/logs/` serves.' },
  streamIdleTimeoutMs: {
    type: 'number',
    min: 1_000,
    max: 2 ** 31 - 1,
    default: 'never',
    meaning: 'Idle timeout of exec, attach and port-forward connections. Closing can take up to twice as long.',
  },
  housekeeping: {
    type: 'object',
    fields: housekeeping,
    meaning: 'Eviction, log retention and image garbage collection.',
  },
  registry: {
    type: 'object',
    fields: registry,
    meaning: "This node's storage for the [built-in registry](../use/registry.md).",
  },
  logReceiver: {
    type: 'object',
    fields: logReceiver,
    meaning: "Accepts [logs](../use/logs.md) from other agents over Fluentd's forward protocol. Off by default.",
  },
  images: { type: 'object', fields: images, meaning: 'Image pull settings, named as in kubelet.' },
  overlay: {
    type: 'text',
    values: ['auto', 'always', 'never'],
    default: 'auto',
    meaning:
      'When pod traffic uses VXLAN: only to nodes on other links (`auto`), `always` (for networks that drop unknown source addresses), or `never`.',
  },
  podNetwork: {
    type: 'boolean',
    default: 'true',
    meaning: '`false` leaves the pod network to [another CNI plugin](../integrate/node-software.md).',
  },
  serviceProxy: {
    type: 'boolean',
    default: 'true',
    meaning: '`false` leaves Services to kube-proxy or a replacement.',
  },
  networkPolicy: { type: 'boolean', default: 'true', meaning: '`false` leaves NetworkPolicies to other software.' },
  hostFirewall: {
    type: 'text',
    values: ['auto', 'never'],
    default: 'auto',
    meaning:
      'If iptables, ufw or firewalld drops packets by default, the agent adds rules that accept pod traffic (`auto`), or only warns (`never`).',
  },
  cloudProvider: {
    type: 'text',
    values: ['external'],
    meaning:
      "Keep pods off the node until the [cloud provider](../integrate/clouds.md) has initialized it, like kubelet's `--cloud-provider`.",
  },
  disks: {
    type: 'list',
    of: { type: 'path' },
    default: '`disk` in `dataDir`',
    meaning: 'Directories for `local` volumes, one per disk. `[]` disables them on this node.',
  },
} satisfies FieldsOf<AgentSettings>;

const runtime = {
  kind: {
    type: 'text',
    values: ['containerd', 'hollow'],
    required: true,
    meaning:
      '`hollow` nodes report statuses but run no containers. They simulate the exit of the commands `sleep SECONDS`, `true` and `false`.',
  },
  socket: { type: 'path', required: true, only: containerd, meaning: "containerd's socket." },
  cniConfDir: {
    type: 'path',
    required: true,
    only: containerd,
    meaning: 'Where containerd reads its CNI configuration. The agent writes that configuration.',
  },
  cniBinDir: {
    type: 'path',
    only: containerd,
    default: '/opt/cni/bin',
    meaning: "containerd's `bin_dir`. With `podNetwork: false`, a `hostPath` of `/opt/cni/bin` is redirected to it.",
  },
  podLogsDir: {
    type: 'path',
    required: true,
    only: containerd,
    meaning: 'Directory for pod logs. kubelet uses `/var/log/pods`.',
  },
  containerLogsDir: {
    type: 'path',
    only: containerd,
    default: '`containers` beside `podLogsDir`',
    meaning: "Directory with a symbolic link to each container's log, for log collectors.",
  },
  cgroupParent: {
    type: 'text',
    required: true,
    only: containerd,
    meaning: 'Parent cgroup of all pods, such as `/trimast`.',
  },
  registriesDir: {
    type: 'path',
    only: containerd,
    default: 'images are not pulled from other nodes',
    meaning:
      "Directory of [registry settings](../use/images.md), as `HOST/hosts.toml`. The agent adds the other nodes as mirrors and writes the result to `registries` in `dataDir`, which must be containerd's `config_path`.",
  },
  nodes: { ...count, required: true, only: hollow, meaning: 'Number of nodes to simulate.' },
  certDir: {
    type: 'path',
    only: hollow,
    meaning: 'Directory of the certificates when `nodes` is above 1: `NAME-1.crt`, `NAME-1.key` and so on.',
  },
} satisfies FieldsOf<AgentConfig['runtime']>;

export const agentFields = {
  nodeName: { type: 'text', required: true, meaning: "The node's name. It must match the name in its certificate." },
  dataDir: { type: 'path', required: true, meaning: 'Holds pod volumes and the state that survives a restart.' },
  masters: {
    type: 'list',
    of: { type: 'address' },
    notEmpty: true,
    required: true,
    meaning: 'The `grpcAddress` of one or more masters. One running master is enough to discover the others.',
  },
  tls: {
    type: 'object',
    required: true,
    meaning: "The agent's identity, as a client of the masters and on its own port.",
    fields: clientTlsFields,
  },
  address: {
    type: 'text',
    required: true,
    meaning: "The node's own IP address (`InternalIP`). The agent listens there.",
  },
  moreAddresses: { ...texts, meaning: "The node's addresses in the other IP family, for dual stack." },
  externalAddress: {
    type: 'text',
    meaning: "The host's [public address](../install/cloud-vms.md#public-addresses) (`ExternalIP`).",
  },
  port: { type: 'number', min: 0, max: 65_535, default: '10250', meaning: "Port of the agent's HTTPS server." },
  runtime: { type: 'object', fields: runtime, required: true, meaning: 'The container runtime.' },
  staticPodPath: {
    type: 'path',
    meaning: 'Directory of static pod manifests.',
  },
  clusterDns: {
    ...texts,
    meaning:
      'Cluster DNS addresses served by this node: the tenth address of each `serviceCidr` range. If unset, cluster DNS is off.',
  },
  resolvConf: {
    type: 'path',
    exists: true,
    default: '/etc/resolv.conf, or the upstream servers of systemd-resolved',
    meaning: 'Resolver configuration for pods with `dnsPolicy: Default`.',
  },
  dns: {
    type: 'object',
    meaning: 'Upstream DNS for names outside the cluster.',
    fields: {
      servers: { ...texts, default: "the node's resolvers", meaning: '`ADDRESS` or `ADDRESS:PORT`.' },
      stubDomains: { type: 'map', of: texts, meaning: 'DNS servers for specific domains.' },
    } satisfies FieldsOf<NonNullable<AgentConfig['dns']>>,
  },
  clusterDomain: {
    type: 'text',
    required: true,
    meaning: "The cluster DNS domain. Use the masters' `network.clusterDomain`.",
  },
  imageRegistries: {
    type: 'list',
    of: { type: 'address' },
    default: 'none',
    meaning:
      'More addresses of the built-in registry, such as a load balancer. The masters, the virtual IP and `apiNames` are always included. Pods pull from these with their service accounts.',
  },
  ...agentSettingFields,
} satisfies FieldsOf<AgentConfig>;
