/** Creates the Service `kube-system/kube-dns`, where tools expect the cluster DNS. Every node serves its address. */
import { isIPv6 } from 'node:net';
import type { Service } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import type { Logger } from '../lib/logger.ts';
import { bitsOfFamily, addressAt as exactAddressAt, parseIp, parseLooseCidr } from '../lib/net/ip-address.ts';
import type { MasterConfig } from './config.ts';
import { ensureObject } from './ensure-object.ts';

/** The offset of the DNS address in the service range, as in kubeadm. */
const position = 10;

/** Creates the Service if it is missing. It has no selector or endpoints, because each node serves DNS locally. */
export async function ensureDnsService(
  client: ApiClient,
  network: Pick<MasterConfig['network'], 'serviceCidr'>,
  logger: Logger,
): Promise<void> {
  try {
    await ensureObject(client, resources.services, dnsService(network.serviceCidr));
  } catch (error) {
    // Only warns: DNS works for pods without the Service, which exists only for users and tools.
    logger.warn({ err: error }, 'the Service kube-dns could not be created');
  }
}

export function dnsService(serviceCidr: string): Service {
  const clusterIPs = serviceCidr.split(',').map((range) => addressAt(range.trim(), position));
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: {
      namespace: 'kube-system',
      name: 'kube-dns',
      labels: {
        'k8s-app': 'kube-dns',
        'kubernetes.io/cluster-service': 'true',
        'kubernetes.io/name': 'CoreDNS',
      },
    },
    spec: {
      type: 'ClusterIP',
      clusterIP: clusterIPs[0],
      clusterIPs,
      ipFamilies: clusterIPs.map((address) => (isIPv6(address) ? 'IPv6' : 'IPv4')),
      ipFamilyPolicy: clusterIPs.length > 1 ? 'RequireDualStack' : 'SingleStack',
      ports: [
        { name: 'dns', port: 53, protocol: 'UDP', targetPort: 53 },
        { name: 'dns-tcp', port: 53, protocol: 'TCP', targetPort: 53 },
      ],
    },
  };
}

/**
 * Returns the address at `offset` in a range: 10 gives `10.96.0.10` in `10.96.0.0/16`, and `fd00:1::a` in
 * `fd00:1::/108`. If an IPv6 base ends in digits, they count as decimal as long as the result lies in the range, so
 * `fd00::1:0/112` gives `fd00::1:10`. Running clusters serve DNS there, and a host that joins must agree with them.
 */
export function addressAt(range: string, offset: number): string {
  const cidr = parseLooseCidr(range);
  if (cidr?.family === 6 && /\d$/.test(cidr.address)) {
    const decimal = cidr.address.replace(/\d+$/, (last) => String(Number(last) + offset));
    const hostBits = BigInt(bitsOfFamily(6) - cidr.bits);
    const [base, address] = [parseIp(cidr.address), parseIp(decimal)];
    if (base && address && base.value >> hostBits === address.value >> hostBits) return decimal;
  }
  return exactAddressAt(range, offset);
}
