/** Lists this host's addresses, and picks the default one. */
import { isIPv4, isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { tryRun } from '../host/run.ts';

export interface OwnAddress {
  readonly address: string;
  readonly device: string;
}

/** Omits loopback and link-local addresses. */
export function ownAddresses(interfaces = networkInterfaces()): OwnAddress[] {
  return Object.entries(interfaces).flatMap(([device, infos = []]) =>
    infos
      .filter(({ internal, address }) => !internal && !/^(fe[89ab]|169\.254\.)/i.test(address))
      .map(({ address }) => ({ address, device })),
  );
}

/** Returns each interface's address with its prefix length. */
export function ownSubnets(interfaces = networkInterfaces()): string[] {
  return Object.values(interfaces).flatMap((infos = []) => infos.flatMap(({ cidr }) => cidr ?? []));
}

/**
 * Returns this host's address on the interface of the default route, preferring IPv4. Without a default route, returns
 * the first address, again preferring IPv4.
 */
export async function mainAddress(own: readonly OwnAddress[]): Promise<string | undefined> {
  for (const family of ['-4', '-6'] as const) {
    const { stdout } = await tryRun('ip', [family, '-j', 'route', 'show', 'default']).catch(() => ({ stdout: '' }));
    const found = addressOfRoute(stdout, own, family === '-4' ? isIPv4 : isIPv6);
    if (found !== undefined) return found;
  }
  return (own.find(({ address }) => isIPv4(address)) ?? own[0])?.address;
}

/** `routes` is the output of `ip -j route show default`. */
export function addressOfRoute(
  routes: string,
  own: readonly OwnAddress[],
  isFamily: (address: string) => boolean,
): string | undefined {
  interface Route {
    readonly dev?: string;
    readonly prefsrc?: string;
    readonly metric?: number;
  }
  const all = JSON.parse(routes.trim() || '[]') as Route[];
  const [best] = all.sort((a, b) => (a.metric ?? 0) - (b.metric ?? 0));
  if (!best) return undefined;
  const candidates = own.filter(({ device, address }) => device === best.dev && isFamily(address));
  return (candidates.find(({ address }) => address === best.prefsrc) ?? candidates[0])?.address;
}
