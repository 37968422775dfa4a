/**
 * Resolves Service names for the agent's own connections, because the host's DNS does not know them. Handles
 * `NAME.NAMESPACE.svc` and, for endpoints with a host name, `HOST.NAME.NAMESPACE.svc`, with or without the cluster
 * domain. All other names go to the system resolver.
 */
import { type LookupAddress, lookup } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { clusterAddresses, isReady } from '../../dns/service-index.ts';
import type { NetworkView } from '../../network/view.ts';

export type KnownServices = Pick<NetworkView, 'services' | 'endpointSlices' | 'complete'>;

export function serviceLookup(view: KnownServices, clusterDomain: string): LookupFunction {
  return (name, options, callback) => {
    const found = addressesOf(view, name.toLowerCase().replace(/\.$/, ''), clusterDomain);
    if (!found) {
      lookup(name, options, callback);
      return;
    }
    const family = { IPv4: 4, IPv6: 6 }[String(options.family)] ?? Number(options.family ?? 0);
    const fitting = found.filter((one) => family === 0 || one.family === family);
    const [first] = fitting;
    // Like `dns.lookup`, never calls back synchronously.
    process.nextTick(() => {
      if (!first) callback(unknown(name, view.complete), options.all ? [] : '');
      else if (options.all) callback(null, fitting);
      else callback(null, first.address, first.family);
    });
  };
}

/** Returns undefined if the name does not have the form of a Service name. */
function addressesOf(view: KnownServices, name: string, clusterDomain: string): LookupAddress[] | undefined {
  const suffix = `.svc.${clusterDomain}`;
  const short = name.endsWith(suffix) ? name.slice(0, -suffix.length) : name.endsWith('.svc') ? name.slice(0, -4) : '';
  const parts = short.split('.');
  if (parts.length < 2 || parts.length > 3) return undefined;
  const [namespace, service, host] = parts.reverse() as [string, string, string | undefined];
  const own = host === undefined ? clusterAddresses(view.services.get(`${namespace}/${service}`)) : [];
  const addresses = own.length > 0 ? own : endpointsOf(view, namespace, service, host);
  return addresses.map((address) => ({ address, family: isIP(address) }));
}

function endpointsOf(view: KnownServices, namespace: string, service: string, host: string | undefined): string[] {
  const addresses: string[] = [];
  for (const { metadata, endpoints } of view.endpointSlices.values()) {
    if (metadata?.namespace !== namespace || metadata.labels?.['kubernetes.io/service-name'] !== service) continue;
    for (const endpoint of endpoints ?? [])
      if (isReady(endpoint) && (host === undefined || endpoint.hostname === host))
        addresses.push(...endpoint.addresses);
  }
  return addresses;
}

function unknown(name: string, isComplete: boolean): NodeJS.ErrnoException {
  const code = isComplete ? 'ENOTFOUND' : 'EAI_AGAIN';
  return Object.assign(
    new Error(`cannot resolve ${name}: this node knows no matching Service with a cluster IP or a ready endpoint`),
    { code },
  );
}
