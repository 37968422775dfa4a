/**
 * Creates a local cluster's CAs, the certificates of its members and clients, and the administrator's kubeconfig.
 * Without `force`, existing certificates are kept unless they need renewal.
 */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import {
  adminCertificate,
  agentCertificate,
  etcdClientCertificate,
  frontProxyCertificate,
  loadBalancerCertificate,
  masterCertificate,
} from '../../../pki/identities.ts';
import { writeKubeconfig } from '../../../pki/kubeconfig.ts';
import { PkiDirectory } from '../../../pki/pki-directory.ts';
import { hostAt } from '../../host/cidr.ts';
import type { ClusterPaths } from '../paths.ts';
import { type Cluster, endpoint, membersOfKind, nodeNames } from '../topology.ts';

const minutesOfDay = 24 * 60;

export async function ensureCertificates(
  cluster: Cluster,
  paths: ClusterPaths,
  /** `force` also reissues valid certificates. */
  options: { readonly force?: boolean } = {},
  onHollowNode?: (done: number, total: number) => void,
): Promise<void> {
  const { certificateMinutes } = cluster;
  const days = certificateMinutes === undefined ? {} : { days: certificateMinutes / minutesOfDay };
  const pki = new PkiDirectory(paths.pkiDir);
  await pki.init(cluster.id);
  const frontProxy = new PkiDirectory(dirname(paths.frontProxy.caFile));
  await frontProxy.initAuthority(`trimast-front-proxy-ca-${cluster.id}`);
  await frontProxy.ensure('front-proxy', { ...frontProxyCertificate, ...days }, options);
  const balancers = membersOfKind(cluster, 'lb');
  const serviceAddress = hostAt(cluster.network.serviceCidr, 1);
  for (const { name, kind, address, hollowNodes } of cluster.members) {
    if (kind === 'lb') await pki.ensure(name, { ...loadBalancerCertificate(name), ...days }, options);
    if (kind === 'master') {
      const { clusterDomain, virtualAddress = serviceAddress } = cluster.network;
      const addresses = [address, ...balancers.map((balancer) => balancer.address), serviceAddress, virtualAddress];
      await pki.ensure(name, { ...masterCertificate({ name, addresses, clusterDomain }), ...days }, options);
    }
    if (kind !== 'agent') continue;
    // A process that simulates many nodes has one server certificate, and one client certificate per node.
    await pki.ensure(name, { ...agentCertificate(name, [address]), ...days }, options);
    if ((hollowNodes ?? 1) === 1) continue;
    const nodes = nodeNames({ name, kind, address, hollowNodes: hollowNodes!, ports: {} });
    for (const [index, node] of nodes.entries()) {
      await pki.ensure(node, { ...agentCertificate(node, [address]), ...days }, options);
      onHollowNode?.(index + 1, nodes.length);
    }
  }
  await pki.ensure('etcd-client', { ...etcdClientCertificate, ...days }, options);
  const renewed = await pki.ensure('admin', { ...adminCertificate, ...days }, options);
  if (!renewed && existsSync(paths.kubeconfig)) return;
  writeKubeconfig(paths.kubeconfig, {
    server: `https://${apiEndpoint(cluster)}`,
    clusterName: `trimast-${cluster.id}`,
    userName: 'kubernetes-admin',
    files: pki.files('admin'),
  });
}

/** Returns the API endpoint for external clients: the virtual IP, or else the load balancer. */
function apiEndpoint(cluster: Cluster): string {
  const [balancer] = membersOfKind(cluster, 'lb');
  const { virtualAddress } = cluster.network;
  if (virtualAddress === undefined) return endpoint(balancer!, 'api');
  return endpoint({ ...membersOfKind(cluster, 'master')[0]!, address: virtualAddress }, 'api');
}
