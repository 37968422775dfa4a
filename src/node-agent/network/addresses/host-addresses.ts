/** Adds addresses with a limited lifetime to the host's links, so that the kernel responds to ARP and NDP for them. */
import { isIPv6 } from 'node:net';
import { deviceFor, ipBatch, ipJson } from '../ip.ts';
import type { Link } from './link-voice.ts';
import { openRouteNetlink } from './route-netlink.ts';

export interface HostAddresses {
  /**
   * Returns all addresses of the host with their links. `lent` holds those with the flags `dynamic` and `deprecated`,
   * such as the ones that `hold` adds, and `kept` holds the rest.
   */
  present(): Promise<{ lent: ReadonlyMap<string, Link>; kept: ReadonlyMap<string, Link> }>;
  /** Returns the link through which the address is routed. @throws Error when there is none, or the address is local */
  linkTo(address: string): Promise<Link>;
  /** Returns the link's current state. @throws Error when the link no longer exists */
  refresh(link: Link): Promise<Link>;
  /**
   * Adds or renews each address on its link, for `seconds`. The addresses are never used as the source of the node's
   * own connections. @throws Error
   */
  hold(links: ReadonlyMap<string, Link>, seconds: number): Promise<void>;
  /** Removes the addresses, ignoring those that are already gone. @throws Error */
  release(links: ReadonlyMap<string, Link>): Promise<void>;
}

export function openHostAddresses(): HostAddresses {
  return { ...ipProgram, ...openRouteNetlink() };
}

/**
 * The implementation through the `ip` program. It always provides `present`, and also the other methods if netlink
 * cannot be used.
 */
const ipProgram: HostAddresses = {
  async present() {
    interface Shown extends ShownLink {
      readonly addr_info?: readonly { readonly local?: string; readonly dynamic?: true; readonly deprecated?: true }[];
    }
    const [lent, kept] = [new Map<string, Link>(), new Map<string, Link>()];
    for (const shown of await ipJson<Shown>('address', 'show'))
      for (const { local, dynamic, deprecated } of shown.addr_info ?? [])
        if (local) (dynamic && deprecated ? lent : kept).set(local, toLink(shown));
    return { lent, kept };
  },
  async linkTo(address) {
    const name = await deviceFor(address);
    if (name === 'lo') throw new Error('the load balancer address is already assigned to this host');
    return readLink(name);
  },
  refresh: ({ name }) => readLink(name),
  async hold(links, seconds) {
    const lines = [...links].map(([address, { name }]) => {
      const lifetimes = `valid_lft ${seconds} preferred_lft 0${isIPv6(address) ? ' nodad' : ''}`;
      return `address replace ${withHostPrefix(address)} dev ${name} ${lifetimes}`;
    });
    if (lines.length > 0) await ipBatch(lines);
  },
  async release(links) {
    const lines = [...links].map(([address, { name }]) => `address del ${withHostPrefix(address)} dev ${name}`);
    if (lines.length > 0) await ipBatch(lines, { force: true });
  },
};

interface ShownLink {
  readonly ifname: string;
  readonly ifindex: number;
  readonly address?: string;
  readonly flags?: readonly string[];
}

function toLink({ ifname: name, ifindex, address: mac = '', flags }: ShownLink): Link {
  return { name, ifindex, mac, isUp: flags?.includes('LOWER_UP') ?? true };
}

async function readLink(device: string): Promise<Link> {
  const [shown] = await ipJson<ShownLink>('link', 'show', 'dev', device);
  if (!shown) throw new Error(`the network interface ${device} no longer exists`);
  return toLink(shown);
}

/** Returns the address with a host prefix length (/32 or /128). */
function withHostPrefix(address: string): string {
  return `${address}/${isIPv6(address) ? 128 : 32}`;
}
