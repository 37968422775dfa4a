/** Generates Services without selectors, and their endpoints. */
import type { Service } from '../../src/api/generated/types/core-v1.ts';
import type { Endpoint, EndpointSlice } from '../../src/api/generated/types/discovery-v1.ts';

export const namespace = 'bench';
const protocols = ['TCP', 'UDP', 'SCTP'];

const protocolOf = (number: number) => protocols[number % protocols.length]!;
export const serviceName = (number: number) => `s${number}`;
export const sliceName = (number: number) => `s${number}-1`;

export function service(number: number): Service {
  return {
    metadata: { namespace, name: serviceName(number) },
    spec: { type: 'ClusterIP', ports: [{ port: 80, protocol: protocolOf(number) }] },
  };
}

export function slice(number: number, endpoints: Endpoint[]): EndpointSlice {
  const labels = {
    'kubernetes.io/service-name': serviceName(number),
    'endpointslice.kubernetes.io/managed-by': 'bench.trimast.io',
  };
  return {
    metadata: { namespace, name: sliceName(number), labels },
    addressType: 'IPv4',
    ports: [{ port: 8080, protocol: protocolOf(number) }],
    endpoints,
  };
}

/**
 * Returns `count` endpoints for Service `number`. With the same `count`, different Services get different addresses.
 */
export function endpointsOf(number: number, count: number): Endpoint[] {
  return Array.from({ length: count }, (_, i) => {
    const address = number * count * 2 + i;
    return endpoint(`10.${128 + ((address >> 16) & 63)}.${(address >> 8) & 255}.${address & 255}`, `n${i}`);
  });
}

export function endpoint(address: string, nodeName: string): Endpoint {
  return { addresses: [address], conditions: { ready: true }, nodeName };
}
