/**
 * Addresses of masters that are named by host names, for what can hold addresses only, such as the endpoints of `default/kubernetes`. A name that cannot be
 * resolved now keeps the address that it had.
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
  /** Of this machine, as another one at `towards` sees it. */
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

  /** One address for each host that has one; the cluster's family first. */
  async resolve(hosts: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const own: string[] = [];
    await Promise.all(
      hosts.map(async (host) => {
        if (isIP(host) !== 0) this.#known.set(host, host);
        else if (await this.#find(host)) own.push(host);
      }),
    );
    const { ipv6, ownAddress = addressOfRoute } = this.#options;
    // A machine's own name often stands for loopback there, which nobody else can use.
    for (const host of own) {
      const other = hosts.map((one) => this.#known.get(one)).find((address) => address && !isLoopback(address));
      const address = await ownAddress(other, ipv6);
      if (address !== undefined) this.#known.set(host, address);
    }
    return new Map(hosts.flatMap((host) => (this.#known.has(host) ? [[host, this.#known.get(host)!]] : [])));
  }

  /** True: it is loopback only. */
  async #find(host: string): Promise<boolean> {
    const { ipv6, logger, lookup = systemLookup } = this.#options;
    try {
      const all = await lookup(host);
      const usable = all.filter((address) => !isLoopback(address));
      const address = usable.find((one) => isIPv6(one) === ipv6) ?? usable[0];
      if (this.#problems.delete(host)) logger.info({ host, address }, 'the name of a master can be resolved again');
      if (address !== undefined) this.#known.set(host, address);
      return address === undefined && all.length > 0;
    } catch (error) {
      const reason = (error as NodeJS.ErrnoException).code ?? (error as Error).message;
      if (this.#problems.get(host) !== reason)
        logger.warn({ host, reason }, 'the name of a master cannot be resolved, will be tried again');
      this.#problems.set(host, reason);
      return false;
    }
  }
}

/** The kernel chooses the address by its routes; nothing is sent. Without anybody else it is the first one of the family. */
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
