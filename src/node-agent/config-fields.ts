/** The fields of agent.json, for checks and docs/reference/configuration.md. */
import { clientTlsFields } from '../lib/config/common-fields.ts';
import { type FieldsOf, largest, type Value } from '../lib/config/fields.ts';
import type { AgentConfig, AgentSettings, ImageSettings, LogReceiverSettings, RegistrySettings } from './config.ts';
import type { HousekeepingSettings } from './housekeeping/housekeeping.ts';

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
      "Below one of these amounts pods are evicted, as by kubelet's setting of this name. It replaces the whole default.",
  },
  evictionPressureTransitionSeconds: {
    type: 'number',
    min: 0,
    max: largest,
    default: '300',
    meaning: "How long a node's condition stays after its cause is over.",
  },
  imageGcHighThresholdPercent: {
    ...percent,
    default: '85',
    meaning: 'When so much of the disk is used, unused images are removed.',
  },
  imageGcLowThresholdPercent: { ...percent, default: '80', meaning: 'Down to this.' },
  containerLogMaxBytes: { ...count, default: '10485760', meaning: "A container's log is rotated at this size." },
  containerLogMaxFiles: { ...count, default: '5', meaning: 'Files of a log, the current one included; at least 2.' },
  unsentLogMaxBytes: {
    ...count,
    default: '2147483648',
    meaning:
      'Disk for logs that would be gone if their pipelines had sent them, and for those of removed pods. Beyond it the oldest go, and receivers are told which lines are missing.',
  },
  removedPodLogSeconds: {
    type: 'number',
    min: 0,
    max: largest,
    default: '3600',
    meaning: 'How long logs of pods that are gone can be read.',
  },
} satisfies FieldsOf<HousekeepingSettings>;

const images = {
  imageCredentialProviderConfig: {
    type: 'path',
    exists: true,
    meaning: 'A file of kind `CredentialProviderConfig`. Absent: the node has no credentials of its own.',
  },
  imageCredentialProviderBinDir: { type: 'path', exists: true, meaning: 'The folder of the programs that it names.' },
  imagePullCredentialsVerificationPolicy: {
    type: 'text',
    values: ['NeverVerify', 'NeverVerifyPreloadedImages', 'NeverVerifyAllowlistedImages', 'AlwaysVerify'],
    default: 'NeverVerifyPreloadedImages',
    meaning: 'Whether a pod must show its own credentials for an image that is on the node already.',
  },
  preloadedImagesVerificationAllowlist: { ...texts, meaning: 'Images for `NeverVerifyAllowlistedImages`.' },
  maxParallelImagePulls: { ...count, default: '5', meaning: 'Images that are pulled at a time.' },
} satisfies FieldsOf<ImageSettings>;

const registry = {
  folder: {
    type: 'path',
    default: '`registry` in `dataDir`',
    meaning: 'Where the blobs are; a disk of its own, perhaps.',
  },
  maxBytes: {
    type: 'number',
    min: 0,
    max: largest,
    default: 'as much as fits while a fifth of the disk stays free',
    meaning: 'How much they may take; 0: this node keeps none.',
  },
} satisfies FieldsOf<RegistrySettings>;

const logReceiver = {
  listen: { type: 'address', required: true, meaning: 'Where it listens; the usual port is 24224.' },
  sharedKeyFile: {
    type: 'path',
    exists: true,
    meaning: 'The file with the key that senders must know. Absent: whoever reaches the address may send.',
  },
  tls: {
    type: 'object',
    fields: {
      certFile: { type: 'path', exists: true, required: true, meaning: 'The certificate that senders see, PEM.' },
      keyFile: { type: 'path', exists: true, required: true, meaning: 'The key of that, PEM.' },
      caFile: { type: 'path', exists: true, meaning: 'Senders must show a certificate of this authority, PEM.' },
    },
    meaning: 'With TLS. Absent: in plain text.',
  },
} satisfies FieldsOf<LogReceiverSettings>;

/** What `up --agent-config` takes, too. */
export const agentSettingFields = {
  systemReserved: {
    ...amounts,
    meaning: 'Kept for the system: `{"cpu": "200m", "memory": "500Mi"}`. Allocatable is so much less than capacity.',
  },
  kubeReserved: { ...amounts, meaning: "Kept for the cluster's own programs." },
  maxPods: { ...count, default: '110', meaning: 'Pods on this node.' },
  allowedUnsafeSysctls: {
    ...texts,
    meaning: 'Sysctls that pods may set beyond the safe ones; `kernel.msg*` stands for all that begin so.',
  },
  podPidsLimit: {
    type: 'number',
    min: 0,
    max: largest,
    default: '4096',
    meaning: 'Processes and threads of one pod; 0: no limit.',
  },
  housekeeping: { type: 'object', fields: housekeeping, meaning: 'Evictions, logs, images.' },
  registry: {
    type: 'object',
    fields: registry,
    meaning: "What this node keeps for the cluster's image registry ([registry.md](../use/registry.md)).",
  },
  logReceiver: {
    type: 'object',
    fields: logReceiver,
    meaning: "Takes events of others' agents by Fluentd's forward protocol ([logs.md](../use/logs.md)). Absent: off.",
  },
  images: { type: 'object', fields: images, meaning: "Pulling, under kubelet's names." },
  overlay: {
    type: 'text',
    values: ['auto', 'always', 'never'],
    default: 'auto',
    meaning:
      'A tunnel for packets to pods of other nodes: only to nodes that share no link with this one (`auto`), to all (for networks that drop addresses which they do not know), or to none.',
  },
  cloudProvider: {
    type: 'text',
    values: ['external'],
    meaning:
      "The machine is of a cloud: no pod comes before its provider has said what it is ([clouds.md](../integrate/clouds.md)). As kubelet's flag of this name.",
  },
  disks: {
    type: 'list',
    of: { type: 'path' },
    default: 'a folder below `dataDir`',
    meaning: 'Folders for volumes of the class `local`, one for each disk. `[]`: no such volumes on this node.',
  },
} satisfies FieldsOf<AgentSettings>;

const runtime = {
  kind: {
    type: 'text',
    values: ['containerd', 'hollow'],
    required: true,
    meaning:
      '`hollow` nodes only report; they run nothing. Containers whose command is `sleep SECONDS`, `true` or `false` end as those would.',
  },
  socket: { type: 'path', required: true, only: containerd, meaning: "containerd's." },
  cniConfDir: {
    type: 'path',
    required: true,
    only: containerd,
    meaning: 'Where containerd reads its CNI configuration. The agent writes the pod network there.',
  },
  podLogsDir: {
    type: 'path',
    required: true,
    only: containerd,
    meaning: "Root of the pods' logs; elsewhere `/var/log/pods`.",
  },
  cgroupParent: {
    type: 'text',
    required: true,
    only: containerd,
    meaning: 'The cgroup above those of all pods, such as `/trimast`.',
  },
  registriesDir: {
    type: 'path',
    only: containerd,
    default: 'other nodes are not asked for images',
    meaning:
      'How registries are reached: `HOST/hosts.toml`. The agent adds the other nodes and writes that to `registries` in `dataDir`, which is to be the `config_path` of containerd ([images.md](../use/images.md)).',
  },
  nodes: { ...count, required: true, only: hollow, meaning: 'Nodes that this process plays.' },
  certDir: {
    type: 'path',
    only: hollow,
    meaning: 'Certificates of the nodes when there are several: `NAME-1.crt`, `NAME-1.key` and so on.',
  },
} satisfies FieldsOf<AgentConfig['runtime']>;

export const agentFields = {
  nodeName: { type: 'text', required: true, meaning: "The node's name in the cluster, as its certificate has it." },
  dataDir: { type: 'path', required: true, meaning: 'Volumes of pods, and what is known over a restart.' },
  masters: {
    type: 'list',
    of: { type: 'address' },
    notEmpty: true,
    required: true,
    meaning: "The masters' `grpcAddress`es to begin with. One that runs is enough, it tells of the others.",
  },
  tls: {
    type: 'object',
    required: true,
    meaning: "The agent's identity, to masters as a client and on its own port.",
    fields: clientTlsFields,
  },
  address: {
    type: 'text',
    required: true,
    meaning: "The node's own IP address (`InternalIP`). The agent listens there.",
  },
  moreAddresses: { ...texts, meaning: 'Addresses of the other family.' },
  port: { type: 'number', min: 0, max: 65_535, default: '10250', meaning: 'Of its HTTPS server.' },
  labels: { ...amounts, meaning: 'Labels of the node.' },
  runtime: { type: 'object', fields: runtime, required: true, meaning: 'What runs containers.' },
  staticPodPath: {
    type: 'path',
    meaning: 'A folder of manifests of pods that the node runs by itself, without any master.',
  },
  clusterDns: {
    ...texts,
    meaning:
      "Where this node answers for the cluster's names, and its pods ask: the tenth address of each range of `serviceCidr`. Absent: Services have no names here.",
  },
  resolvConf: {
    type: 'path',
    exists: true,
    default: '/etc/resolv.conf, or what systemd-resolved asks where that stands in between',
    meaning: 'What the node asks for names, for pods that ask the same (`dnsPolicy: Default`).',
  },
  dns: {
    type: 'object',
    meaning: "For names that are not the cluster's.",
    fields: {
      servers: { ...texts, default: 'what the node itself asks', meaning: '`ADDRESS` or `ADDRESS:PORT`.' },
      stubDomains: { type: 'map', of: texts, meaning: 'By domain: who is asked for names that end with it.' },
    } satisfies FieldsOf<NonNullable<AgentConfig['dns']>>,
  },
  clusterDomain: { type: 'text', required: true, meaning: "As in the masters' `network.clusterDomain`." },
  imageRegistries: {
    type: 'list',
    of: { type: 'address' },
    default: 'the addresses of the masters',
    meaning:
      "Where the cluster's own image registry is reached, as images name it. Pods pull from there by their service accounts, and only there.",
  },
  ...agentSettingFields,
} satisfies FieldsOf<AgentConfig>;
