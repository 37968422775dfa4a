/**
 * Resolves masters' host names for objects that hold only addresses, such as the endpoints of `default/kubernetes`. A
 * name that fails to resolve keeps its last address.
 */
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { isIP, isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Logger } from '../lib/logger.ts';
import { isLoopback } from './listening.ts';

export type Lookup = (host: string) => Promise<readonly string[]>;

export interface ResolverOptions {
  readonly ipv6: boolean;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  readonly lookup?: Lookup;
  /** Returns this host's address as seen from the host at `towards`. */
  readonly ownAddress?: (towards: string | undefined, ipv6: boolean) => Promise<string | undefined>;
}

const systemLookup: Lookup = async (host) => (await lookup(host, { all: true })).map(({ address }) => address);

export class MasterResolver {
  readonly #options: ResolverOptions;
  readonly #known = new Map<string, string>();
  readonly #problems = new Map<string, string>();

  constructor(options: ResolverOptions) {
    this.#options = options;
  }

  /** Returns one address for each host that has one, preferring the cluster's IP family. */
  async resolve(hosts: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const own: string[] = [];
    await Promise.all(
      hosts.map(async (host) => {
        if (isIP(host) !== 0) this.#known.set(host, host);
        else if (await this.#find(host)) own.push(host);
      }),
    );
    const { ipv6, ownAddress = addressOfRoute } = this.#options;
    // A host's own name often resolves locally to loopback, which other hosts cannot use.
    for (const host of own) {
      const other = hosts.map((one) => this.#known.get(one)).find((address) => address && !isLoopback(address));
      const address = await ownAddress(other, ipv6);
      if (address !== undefined) this.#known.set(host, address);
    }
    return new Map(hosts.flatMap((host) => (this.#known.has(host) ? [[host, this.#known.get(host)!]] : [])));
  }

  /** Resolves and records the host's address. Returns true if it has only loopback addresses. */
  async #find(host: string): Promise<boolean> {
    const { ipv6, logger, lookup = systemLookup } = this.#options;
    try {
      const all = await lookup(host);
      const usable = all.filter((address) => !isLoopback(address));
      const address = usable.find((one) => isIPv6(one) === ipv6) ?? usable[0];
      if (this.#problems.delete(host)) logger.info({ host, address }, "a master's host name can be resolved again");
      if (address !== undefined) this.#known.set(host, address);
      return address === undefined && all.length > 0;
    } catch (error) {
      const reason = (error as NodeJS.ErrnoException).code ?? (error as Error).message;
      if (this.#problems.get(host) !== reason)
        logger.warn({ host, reason }, "could not resolve a master's host name; retrying");
      this.#problems.set(host, reason);
      return false;
    }
  }
}

/**
 * Returns the source address that the kernel would choose for `towards`, without sending anything. Without `towards`,
 * returns the first external address of the family.
 */
export async function addressOfRoute(towards: string | undefined, ipv6: boolean): Promise<string | undefined> {
  if (towards === undefined) {
    const family = ipv6 ? 'IPv6' : 'IPv4';
    const all = Object.values(networkInterfaces()).flatMap((infos = []) => infos);
    return all.find((info) => !info.internal && info.family === family && !info.address.startsWith('fe80'))?.address;
  }
  const socket = createSocket(isIPv6(towards) ? 'udp6' : 'udp4');
  try {
    await new Promise<void>((resolve, reject) => {
      socket.once('error', reject);
      socket.connect(9, towards, resolve);
    });
    return socket.address().address;
  } catch {
    return undefined;
  } finally {
    socket.close();
  }
}
