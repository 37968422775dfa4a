/** The columns of `kubectl get endpoints` and `endpointslices`. Long lists of addresses or ports are truncated. */
import type { Endpoints } from '../../generated/types/core-v1.ts';
import type { EndpointSlice } from '../../generated/types/discovery-v1.ts';
import { column } from '../../table/column.ts';
import { none, unset } from '../../table/format.ts';

const maxShown = 3;

export const endpointsColumns = [
  column<Endpoints>('Endpoints', 'The ready addresses, with their ports.', ({ subsets }) => {
    const all = (subsets ?? []).flatMap(({ addresses, ports }) => {
      const ips = (addresses ?? []).map(({ ip }) => bracketed(ip));
      return ports === undefined || ports.length === 0
        ? ips
        : ports.flatMap(({ port }) => ips.map((ip) => `${ip}:${port}`));
    });
    return firstFew(all, ' + ', ' more...') ?? none;
  }),
];

export const endpointSliceColumns = [
  column<EndpointSlice>('AddressType', 'IPv4, IPv6 or FQDN.', ({ addressType }) => addressType ?? ''),
  column<EndpointSlice>('Ports', 'The ports that the endpoints expose.', ({ ports }) => {
    const all = (ports ?? []).map(({ port, name }) => (port === undefined ? name || '*' : String(port)));
    return firstFew(all, ' + ', ' more...') ?? unset;
  }),
  column<EndpointSlice>('Endpoints', 'The addresses of the endpoints.', ({ endpoints }) => {
    const all = (endpoints ?? []).flatMap(({ addresses }) => addresses ?? []);
    return firstFew(all, ' + ', ' more...') ?? unset;
  }),
];

function bracketed(ip: string): string {
  return ip.includes(':') ? `[${ip}]` : ip;
}

function firstFew(items: readonly string[], before: string, after: string): string | undefined {
  if (items.length === 0) return undefined;
  const shown = items.slice(0, maxShown).join(',');
  const more = items.length - maxShown;
  return more > 0 ? `${shown}${before}${more}${after}` : shown;
}
