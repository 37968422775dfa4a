/** The fields of master.json, for checks and docs/reference/configuration.md. */
import { apiServerFields } from '../apiserver/config-fields.ts';
import type { S3Options } from '../backup/index.ts';
import { clientTlsFields } from '../lib/config/common-fields.ts';
import { type FieldsOf, largest, type Value } from '../lib/config/fields.ts';
import type { BgpConfig, BgpPeer } from '../network/bgp/config.ts';
import type { BackupConfig, CloudConfig, MasterConfig, MasterMember } from './config.ts';

export { apiServerFields };

const text: Value = { type: 'text' };
const texts: Value = { type: 'list', of: text };
const positive = { type: 'number', min: 1, max: largest } as const;

const member = {
  id: { ...positive, required: true, meaning: "The member's number, never used again for another machine." },
  name: { type: 'text', required: true, meaning: 'Its name in the log, in `trimast status` and in member lists.' },
  apiAddress: { type: 'address', required: true, meaning: 'Kubernetes API, for kubectl, load balancers and pods.' },
  grpcAddress: { type: 'address', required: true, meaning: 'For agents, the other masters and gRPC clients.' },
  raftAddress: { type: 'address', required: true, meaning: 'For the other masters: consensus.' },
  etcdAddress: { type: 'address', meaning: "For etcd's clients. Absent: this master has no etcd interface." },
} satisfies FieldsOf<MasterMember>;

const bgpPeer = {
  address: { type: 'text', required: true, meaning: 'IP address of a router that the nodes reach.' },
  asn: { ...positive, required: true, meaning: "The router's autonomous system." },
  port: { type: 'number', min: 1, max: 65_535, default: '179', meaning: 'Where it listens.' },
  holdSeconds: {
    type: 'number',
    min: 3,
    max: 65_535,
    default: '9',
    meaning: 'A node that is silent for so long is gone. The router may ask for less.',
  },
  zone: {
    type: 'text',
    default: 'all nodes',
    meaning: 'Only nodes of this zone speak to it (`topology.kubernetes.io/zone`).',
  },
} satisfies FieldsOf<BgpPeer>;

const bgp = {
  asn: { ...positive, required: true, meaning: 'Autonomous system of the nodes.' },
  peers: { type: 'list', of: { type: 'object', fields: bgpPeer }, required: true, meaning: 'The routers.' },
} satisfies FieldsOf<BgpConfig>;

const network = {
  podCidr: { type: 'text', required: true, meaning: 'Addresses of pods; for dual stack `IPV4,IPV6`.' },
  nodeCidrMaskSize: {
    type: 'number',
    min: 1,
    max: 128,
    required: true,
    meaning: "Length of each node's own range within it: 24 gives a node 254 pod addresses.",
  },
  serviceCidr: { type: 'text', required: true, meaning: 'Addresses of Services; for dual stack `IPV4,IPV6`.' },
  clusterDomain: {
    type: 'text',
    required: true,
    meaning: 'What the names of Services end with, usually `cluster.local`.',
  },
  loadBalancerPools: {
    ...texts,
    meaning:
      "Addresses on the nodes' link for Services of type LoadBalancer: `192.0.2.16/28`, `192.0.2.20-192.0.2.40`. Absent: somebody else gives them out.",
  },
  bgp: {
    type: 'object',
    fields: bgp,
    meaning:
      "The pools are not on the nodes' link: nodes announce them to routers ([services.md](../use/services.md#routers-bgp)).",
  },
  virtualAddress: {
    type: 'text',
    meaning:
      "A free address on the masters' link that the leading one has. Needs the right to change addresses (`CAP_NET_ADMIN`).",
  },
} satisfies FieldsOf<MasterConfig['network']>;

const s3 = {
  endpoint: { type: 'text', default: '`AWS_ENDPOINT_URL`, else Amazon', meaning: 'Any S3-compatible storage.' },
  region: { type: 'text', default: '`AWS_REGION`, else us-east-1', meaning: 'Its region.' },
  credentialsFile: {
    type: 'path',
    exists: true,
    default: 'the environment (`AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY`)',
    meaning: 'Lines `NAME=value`, or a file like `~/.aws/credentials`.',
  },
  caFile: {
    type: 'path',
    exists: true,
    default: '`AWS_CA_BUNDLE`',
    meaning: 'Authorities (PEM) that are believed besides those of the machine.',
  },
} satisfies FieldsOf<S3Options>;

const backup = {
  schedule: { type: 'text', required: true, meaning: '`6h`, or five cron fields in UTC such as `30 3 * * *`.' },
  to: {
    type: 'path',
    besides: /^s3:\/\//,
    required: true,
    meaning: 'A folder, the same on every master or one on each, or `s3://BUCKET/PREFIX`.',
  },
  keep: { ...positive, default: '7', meaning: 'Backups that are kept.' },
  compression: { type: 'text', values: ['none', 'gzip', 'zstd'], default: '`zstd`', meaning: 'Of the files.' },
  s3: { type: 'object', fields: s3, meaning: 'Where the storage is, and who we are there.' },
} satisfies FieldsOf<BackupConfig>;

export const cloudFields = {
  address: {
    type: 'text',
    required: true,
    meaning: 'Where it listens: `unix:PATH` on each master, or `HOST:PORT` with mutual TLS.',
  },
  caFile: {
    type: 'path',
    exists: true,
    default: "the cluster's authority",
    meaning: 'Who vouches for it, PEM. It is shown the certificate of this master.',
  },
  callsPerSecond: { ...positive, default: '10', meaning: 'No more are begun.' },
  timeoutMs: { ...positive, default: '60000', meaning: 'It must have answered by then.' },
  emptyNodeMs: {
    ...positive,
    default: '600000',
    meaning:
      'A machine of a [node group](../integrate/clouds.md#node-groups) may go when its node has been little used for so long.',
  },
} satisfies FieldsOf<CloudConfig>;

export const masterFields = {
  name: { type: 'text', required: true, meaning: "This master's name." },
  clusterId: { type: 'text', required: true, meaning: 'The same on all masters; data of another cluster is refused.' },
  epoch: { ...positive, default: '1', meaning: 'Goes up by one when the cluster is recovered or restored.' },
  memberId: { ...positive, required: true, meaning: 'Which of `members` this master is.' },
  found: {
    type: 'boolean',
    default: 'as `true`, for files of earlier versions',
    meaning:
      'A new cluster begins: this master founds it with all others of `members`, once each of them answers and none has data.',
  },
  join: {
    type: 'boolean',
    default: 'false',
    meaning:
      'The cluster exists: with an empty `dataDir` this master asks the others to take it in, and never founds a cluster.',
  },
  recoverAfterMs: {
    ...positive,
    default: 'never: somebody has to run `trimast recover`',
    meaning:
      'When all other masters have answered for this long and have lost their data, this one goes on alone with what it has: [what that risks](../operate/disaster-recovery.md#by-itself).',
  },
  identityKeyFile: {
    type: 'path',
    default: '`identity.key` in `dataDir`',
    meaning:
      "The key by which the cluster knows this master again. Made when it is missing; keep it off the data's disk.",
  },
  dataDir: { type: 'path', required: true, meaning: 'Log, snapshots and what was last known of the members.' },
  listen: {
    type: 'text',
    default: 'the own address, and 127.0.0.1; `::` where that is a host name',
    meaning: 'Where the ports of this master listen: an IP address of this machine, or `::` for every one.',
  },
  members: {
    type: 'list',
    notEmpty: true,
    required: true,
    meaning:
      'All masters at the beginning, this one included. Later the cluster itself knows who is one; only the own entry must be right.',
    of: { type: 'object', fields: member },
  },
  tls: {
    type: 'object',
    required: true,
    meaning: "This master's identity, on all ports and as a client.",
    fields: clientTlsFields,
  },
  serviceAccountKeyFile: {
    type: 'path',
    exists: true,
    required: true,
    meaning: 'Signs the tokens of service accounts. The same on all masters.',
  },
  network: { type: 'object', fields: network, required: true, meaning: 'The same on all masters.' },
  cloud: {
    type: 'object',
    fields: cloudFields,
    meaning:
      'The provider of the cloud that the machines are of: [clouds.md](../integrate/clouds.md). Absent: there is none.',
  },
  nodeLifecycle: {
    type: 'object',
    meaning: 'What happens to nodes that fall silent.',
    fields: {
      graceMs: { ...positive, default: '10000', meaning: 'A node is not ready this long after its last heartbeat.' },
      evictionMs: {
        type: 'number',
        min: 0,
        max: largest,
        default: '300000',
        meaning: 'Pods leave a node that has not been ready for this long.',
      },
    } satisfies FieldsOf<NonNullable<MasterConfig['nodeLifecycle']>>,
  },
  lifelinePort: {
    type: 'number',
    min: 0,
    max: 65_535,
    default: 'any that is free',
    meaning:
      'A port by which others notice at once that this process has ended. Name one if there is a firewall between masters.',
  },
  electionTimeoutMs: {
    type: 'number',
    min: 100,
    max: 10_000,
    default: '150',
    meaning:
      'A follower starts an election after one to two times this long without a heartbeat. It grows automatically on slow links and disks. Raise it where VMs pause, and use the same value on all masters.',
  },
  scrubPauseMs: { ...positive, default: '600000', meaning: 'Between two searches for damage in the own data.' },
  backup: { type: 'object', fields: backup, meaning: 'Backups that the leading master makes. Absent: none.' },
  apiServer: { type: 'object', fields: apiServerFields, meaning: 'See [api-server.md](api-server.md).' },
  apiNames: {
    ...texts,
    meaning:
      "Names and addresses beyond the masters' own by which clients reach the API, such as a load balancer's: in every master's certificate.",
  },
  schedulerConfigFile: {
    type: 'path',
    exists: true,
    default: "kube-scheduler's defaults",
    meaning:
      'Profiles, plugins and their weights, as KubeSchedulerConfiguration: [scheduler.md](../use/scheduling.md).',
  },
  disable: {
    ...texts,
    meaning: 'What others do instead: `scheduler`, `controllers`, or single controllers by name.',
  },
  signing: {
    type: 'object',
    meaning:
      "The cluster's authority: it signs members' certificates, joining machines' and signing requests. Absent: this master signs nothing.",
    fields: {
      certFile: { type: 'path', exists: true, required: true, meaning: 'PEM.' },
      keyFile: { type: 'path', exists: true, required: true, meaning: 'PEM.' },
    } satisfies FieldsOf<NonNullable<MasterConfig['signing']>>,
  },
  certificates: {
    type: 'object',
    meaning: 'Certificates of members that this master signs.',
    fields: {
      lifeMinutes: {
        type: 'number',
        min: 1,
        max: 5_256_000,
        default: '525,600',
        meaning: 'How long they live, a year by default. They are renewed after two thirds of it.',
      },
    } satisfies FieldsOf<NonNullable<MasterConfig['certificates']>>,
  },
  frontProxy: {
    type: 'object',
    meaning: 'Who this master is to aggregated API servers. Absent: there is no aggregation.',
    fields: {
      caFile: { type: 'path', exists: true, required: true, meaning: 'The authority by which they know it, PEM.' },
      certFile: { type: 'path', exists: true, required: true, meaning: 'PEM.' },
      keyFile: { type: 'path', exists: true, required: true, meaning: 'PEM.' },
    } satisfies FieldsOf<NonNullable<MasterConfig['frontProxy']>>,
  },
} satisfies FieldsOf<MasterConfig>;
