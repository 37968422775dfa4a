/** Resolves `[SCHEME:]NAME[:PORT]` in a proxy request to a pod, a ready endpoint of a Service, or a node. */
import { BlockList, isIP, isIPv6 } from 'node:net';
import type { Node, Pod, Service } from '../../api/generated/types/core-v1.ts';
import type { Endpoint, EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { ApiError } from '../../api/status.ts';
import { notFound } from '../errors.ts';
import type { PodAddress } from './pod-dialer.ts';

export type Scheme = 'http' | 'https';

export interface ProxyName {
  readonly scheme: Scheme;
  readonly name: string;
  /** A port number, or the name of a Service port. It is empty if the request gives no port. */
  readonly port: string;
}

/** @throws ApiError BadRequest */
export function parseProxyName(text: string, what: string): ProxyName {
  const parts = text.split(':');
  const [scheme, name, port] = parts.length === 3 ? parts : ['', parts[0], parts[1] ?? ''];
  if (parts.length > 3 || !name || !['', 'http', 'https'].includes(scheme!)) {
    throw new ApiError('BadRequest', `invalid ${what} request ${JSON.stringify(text)}`);
  }
  return { scheme: scheme === 'https' ? 'https' : 'http', name, port: port! };
}

/**
 * Addresses that are not global unicast: unspecified (for IPv4, all of 0.0.0.0/8), loopback, link-local, multicast and
 * broadcast.
 */
const notGlobalUnicast = new BlockList();
for (const range of [
  '0.0.0.0/8',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '224.0.0.0/4',
  '255.255.255.255/32',
  '::/127',
  'fe80::/10',
  'ff00::/8',
]) {
  const [base = '', length] = range.split('/');
  notGlobalUnicast.addSubnet(base, Number(length), isIPv6(base) ? 'ipv6' : 'ipv4');
}

/**
 * Whether the address is global unicast. The proxy subresources refuse to connect to any other address found in an API
 * object.
 */
export function isGlobalUnicast(ip: string): boolean {
  return isIP(ip) !== 0 && !notGlobalUnicast.check(ip, isIPv6(ip) ? 'ipv6' : 'ipv4');
}

export function addressNotAllowed(): ApiError {
  return new ApiError('BadRequest', 'address not allowed');
}

/**
 * Returns the pod's address with the requested port. The default is its first container port, or else the scheme's
 * port.
 *
 * @throws ApiError BadRequest for a pod without a global unicast address, or a port that is not an integer
 */
export function podAddress(pod: Pod, { scheme, port }: ProxyName): PodAddress {
  const { metadata, spec, status } = pod;
  const ip = status?.podIP;
  if (!ip || !isGlobalUnicast(ip)) throw addressNotAllowed();
  const first = spec?.containers?.flatMap(({ ports }) => ports ?? [])[0]?.containerPort;
  const number = port === '' ? (first ?? (scheme === 'https' ? 443 : 80)) : Number(port);
  if (!Number.isInteger(number)) throw new ApiError('BadRequest', `invalid pod port ${JSON.stringify(port)}`);
  return {
    ip,
    port: number,
    pod: spec?.nodeName
      ? { namespace: metadata?.namespace ?? '', name: metadata?.name ?? '', nodeName: spec.nodeName }
      : undefined,
  };
}

/**
 * Returns a ready endpoint of the Service port, chosen by `random` in [0, 1).
 *
 * @throws ApiError ServiceUnavailable
 */
export function serviceAddress(
  service: Service,
  port: string,
  slices: readonly EndpointSlice[],
  random: number,
): PodAddress {
  const found = readyEndpoints(service, port, slices);
  const chosen = found[Math.floor(random * found.length)];
  if (!chosen) throw noEndpoints(service);
  const { endpoint, number } = chosen;
  const { targetRef, nodeName } = endpoint;
  const isPod = targetRef?.kind === 'Pod' && nodeName !== undefined;
  return {
    ip: endpoint.addresses[0]!,
    port: number,
    pod: isPod ? { namespace: targetRef.namespace ?? '', name: targetRef.name ?? '', nodeName } : undefined,
  };
}

/**
 * Returns the ready endpoints that have an address, each with its target port.
 *
 * @throws ApiError ServiceUnavailable
 */
export function readyEndpoints(
  service: Service,
  port: string,
  slices: readonly EndpointSlice[],
): { readonly endpoint: Endpoint; readonly number: number }[] {
  const portName = /^\d+$/.test(port) ? nameOfPort(service, Number(port)) : port;
  return slices.flatMap((slice) => {
    const number = slice.ports?.find((one) => (one.name ?? '') === portName)?.port;
    if (number === undefined) return [];
    const ready = slice.endpoints?.filter(({ conditions }) => conditions?.ready !== false) ?? [];
    return ready.flatMap((endpoint) => (endpoint.addresses?.[0] ? [{ endpoint, number }] : []));
  });
}

export function noEndpoints({ metadata }: Service): ApiError {
  return new ApiError(
    'ServiceUnavailable',
    `no endpoints available for service ${JSON.stringify(metadata?.name ?? '')}`,
  );
}

function nameOfPort(service: Service, number: number): string {
  const port = service.spec?.ports?.find((one) => one.port === number);
  if (port) return port.name ?? '';
  const name = JSON.stringify(service.metadata?.name ?? '');
  throw new ApiError('ServiceUnavailable', `no service port ${number} found for service ${name}`);
}

/**
 * The returned port is undefined if the request is for the node's agent or kubelet.
 *
 * @throws ApiError
 */
export function nodeAddress(
  node: Node,
  { port }: ProxyName,
): { readonly ip: string; readonly port: number | undefined } {
  const addresses = node.status?.addresses ?? [];
  const address = (addresses.find(({ type }) => type === 'InternalIP') ?? addresses[0])?.address;
  if (!address) throw notFound({ group: '', resource: 'nodes' }, node.metadata?.name ?? '');
  const own = node.status?.daemonEndpoints?.kubeletEndpoint?.Port || 10250;
  return { ip: address, port: port === '' || Number(port) === own ? undefined : Number(port) };
}
