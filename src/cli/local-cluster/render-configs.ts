/** The members' configuration files, from the topology. Pure: the same cluster gives the same text. */
import { dirname } from 'node:path';
import type { LoadBalancerConfig } from '../../lb/config.ts';
import type { AgentConfig } from '../../node-agent/config.ts';
import type { CertificateFiles } from '../../pki/pki-directory.ts';
import type { MasterConfig } from '../../server/config.ts';
import { hostAt } from '../host/cidr.ts';
import type { ClusterPaths } from './paths.ts';
import { type Cluster, endpoint, ipv6AddressOf, type Member, membersOfKind } from './topology.ts';

type Files = (name: string) => CertificateFiles;

export function renderMaster(
  cluster: Cluster,
  member: Member,
  paths: ClusterPaths,
  files: Files,
  serviceAccountKeyFile: string,
): MasterConfig {
  return {
    name: member.name,
    clusterId: cluster.id,
    ...(cluster.epoch !== undefined && { epoch: cluster.epoch }),
    memberId: member.memberId!,
    ...(cluster.formed ? { join: true } : { found: true }),
    identityKeyFile: paths.identityKeyFile(member.name),
    dataDir: paths.memberData(member.name),
    members: membersOfKind(cluster, 'master').map((master) => ({
      id: master.memberId!,
      name: master.name,
      apiAddress: endpoint(master, 'api'),
      grpcAddress: endpoint(master, 'grpc'),
      raftAddress: endpoint(master, 'raft'),
      // A cluster that was made by an earlier version has no port for it.
      ...(master.ports.etcd !== undefined && { etcdAddress: endpoint(master, 'etcd') }),
    })),
    tls: files(member.name),
    serviceAccountKeyFile,
    signing: { certFile: paths.caFile, keyFile: paths.caKeyFile },
    frontProxy: paths.frontProxy,
    network: {
      podCidr: bothFamilies(cluster, 'podCidr'),
      nodeCidrMaskSize: cluster.network.nodeCidrMaskSize,
      serviceCidr: bothFamilies(cluster, 'serviceCidr'),
      clusterDomain: cluster.network.clusterDomain,
      ...(cluster.encryptPodTraffic && { encryption: 'wireguard' }),
      ...(cluster.network.virtualAddress && { virtualAddress: cluster.network.virtualAddress }),
      ...(cluster.network.hostCidr && !hasForeignCloud(cluster) && { loadBalancerPools: balancerPools(cluster) }),
    },
    ...(cluster.nodeLifecycle && { nodeLifecycle: cluster.nodeLifecycle }),
    ...(cluster.scrubPauseMs !== undefined && { scrubPauseMs: cluster.scrubPauseMs }),
    ...(cluster.recoverAfterMs !== undefined && { recoverAfterMs: cluster.recoverAfterMs }),
    ...(cluster.certificateMinutes !== undefined && {
      certificates: { lifeMinutes: cluster.certificateMinutes },
    }),
    ...(cluster.tlsPolicy && { tlsPolicy: cluster.tlsPolicy }),
    ...(cluster.backup && { backup: cluster.backup }),
    ...(cluster.apiServer && { apiServer: cluster.apiServer }),
    ...(cluster.disable && { disable: cluster.disable }),
    ...(cluster.cloud && { cloud: cluster.cloud }),
  };
}

/** Nodes wait for a cloud, and the masters have none: a cloud controller manager, whose Services of type LoadBalancer are its own. */
function hasForeignCloud({ agent, cloud }: Cluster): boolean {
  return agent?.cloudProvider === 'external' && !cloud;
}

/** The end of the hosts' ranges, behind the workers. */
function balancerPools({ network: { hostCidr, ipv6 } }: Cluster): string[] {
  return [hostCidr, ipv6?.hostCidr].flatMap((range) =>
    range === undefined ? [] : [`${hostAt(range, 201)}-${hostAt(range, 250)}`],
  );
}

export function renderAgent(cluster: Cluster, member: Member, paths: ClusterPaths, files: Files): AgentConfig {
  const runtime: AgentConfig['runtime'] =
    member.hollowNodes === undefined
      ? {
          kind: 'containerd',
          socket: paths.containerdSocket(member.name),
          cniConfDir: paths.cniConfDir(member.name),
          ...(cluster.agent?.podNetwork === false && { cniBinDir: paths.cniBinDir(member.name) }),
          podLogsDir: `${paths.memberData(member.name)}/pod-logs`,
          cgroupParent: cgroupName(cluster, member.name),
          registriesDir: paths.registriesDir,
        }
      : { kind: 'hollow', nodes: member.hollowNodes, certDir: dirname(files(member.name).certFile) };
  const address6 = ipv6AddressOf(cluster, member.address);
  return {
    nodeName: member.name,
    dataDir: paths.memberData(member.name),
    masters: membersOfKind(cluster, 'master').map((master) => endpoint(master, 'grpc')),
    tls: files(member.name),
    address: member.address,
    port: member.ports.https!,
    // The workers share a machine, whose own logs are not theirs to serve.
    ...(runtime.kind === 'containerd' && { systemLogDir: runtime.podLogsDir }),
    runtime,
    clusterDomain: cluster.network.clusterDomain,
    clusterDns: dnsAddresses(cluster),
    imageRegistries: imageRegistries(cluster),
    ...(cluster.tlsPolicy && { tlsPolicy: cluster.tlsPolicy }),
    ...cluster.agent,
    ...(member.hollowNodes === undefined && { staticPodPath: paths.manifests(member.name) }),
    ...(address6 !== undefined && { moreAddresses: [address6] }),
  };
}

/** The registry answers wherever the API does. */
function imageRegistries(cluster: Cluster): string[] {
  return [...membersOfKind(cluster, 'lb'), ...membersOfKind(cluster, 'master')].map((one) => endpoint(one, 'api'));
}

function bothFamilies({ network }: Cluster, range: 'podCidr' | 'serviceCidr'): string {
  return network.ipv6 ? `${network[range]},${network.ipv6[range]}` : network[range];
}

/** The tenth of each service range. */
function dnsAddresses({ network }: Cluster): string[] {
  const ranges = [network.serviceCidr, ...(network.ipv6 ? [network.ipv6.serviceCidr] : [])];
  return ranges.map((range) => hostAt(range, 10));
}

export function renderLoadBalancer(cluster: Cluster, member: Member, files: Files): LoadBalancerConfig {
  return {
    listen: endpoint(member, 'api'),
    backends: membersOfKind(cluster, 'master').map((master) => ({
      name: master.name,
      address: endpoint(master, 'api'),
    })),
    tls: files(member.name),
  };
}

/** Parent of all pods of one worker, in every hierarchy. */
export function cgroupName(cluster: Cluster, worker: string): string {
  return `/trimast-${cluster.id}-${worker}`;
}
