/**
 * Issues the certificates on a host that has the CA key: those of the master, the front proxy, the administrator and
 * the etcd client. Also writes the kubeconfig.
 */
import { isIP } from 'node:net';
import {
  adminCertificate,
  agentCertificate,
  etcdClientCertificate,
  frontProxyCertificate,
  masterCertificate,
} from '../../pki/identities.ts';
import { writeKubeconfig } from '../../pki/kubeconfig.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import type { MasterConfig } from '../../server/config.ts';
import { at, machinePorts } from '../../server/join/machine-ports.ts';
import { hostAt } from '../host/cidr.ts';
import type { MachinePaths } from './machine-paths.ts';
import { nodeCertificateName } from './render-machine.ts';

export interface MasterIdentity {
  readonly clusterId: string;
  readonly name: string;
  readonly address: string;
  readonly externalAddress?: string | undefined;
  readonly network: MasterConfig['network'];
  readonly apiNames: readonly string[];
}

export async function issueMasterCertificates(paths: MachinePaths, master: MasterIdentity): Promise<void> {
  const { name, address, clusterId, network, apiNames } = master;
  const pki = new PkiDirectory(paths.pkiDir);
  // Pods reach the API at the first address of the Service range.
  const serviceAddresses = network.serviceCidr.split(',').map((range) => hostAt(range.trim(), 1));
  const virtual = network.virtualAddress === undefined ? [] : [network.virtualAddress];
  const external = master.externalAddress === undefined ? [] : [master.externalAddress];
  const request = masterCertificate({
    name,
    addresses: [address, ...serviceAddresses, ...virtual, ...external, ...apiNames.filter((one) => isIP(one) !== 0)],
    dnsNames: apiNames.filter((one) => isIP(one) === 0),
    clusterDomain: network.clusterDomain,
  });
  await pki.ensure(name, request);
  await new PkiDirectory(paths.frontProxyDir).ensure('front-proxy', frontProxyCertificate);
  await pki.ensure('etcd-client', etcdClientCertificate);
  await pki.ensure('admin', adminCertificate);
  // This kubeconfig never has the external address, which a host behind NAT may be unable to reach.
  writeKubeconfig(paths.kubeconfig, {
    server: `https://${at(network.virtualAddress ?? address, machinePorts.api)}`,
    clusterName: clusterId,
    userName: 'kubernetes-admin',
    files: pki.files('admin'),
  });
}

/** Issues the certificate of the node on a master's own host. */
export async function issueNodeCertificate(
  paths: MachinePaths,
  name: string,
  addresses: readonly string[],
): Promise<void> {
  // Always reissues, because a certificate from before `trimast leave` is revoked.
  const request = agentCertificate(name, addresses);
  await new PkiDirectory(paths.pkiDir).ensure(nodeCertificateName(name), request, { force: true });
}
