/** Announces load balancer addresses to the BGP routers in the masters' configuration (`network.bgp`). */
import { connect, isIPv6 } from 'node:net';
import type { IpFamily } from '../../api/meta/address-range.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { formatIp } from '../../lib/net/ip-address.ts';
import { type BgpConfig, type BgpPeer, defaultPort } from '../../network/bgp/config.ts';
import { peersOf } from '../../network/bgp/node-state.ts';
import { announcedAddresses } from '../../network/bgp/routes.ts';
import { BgpSession, type SessionState } from '../../network/bgp/session.ts';
import type { NetworkView } from '../../network/view.ts';

/** Changes within this time are announced together. */
const settleMs = 50;

export interface RoutersOptions {
  readonly nodeName: string;
  readonly view: NetworkView;
  /** Records an event on the Node. */
  onEvent(type: 'Normal' | 'Warning', reason: string, message: string): void;
  readonly random: () => number;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Kept {
  readonly session: BgpSession;
  state: SessionState;
}

export class Routers {
  readonly #options: RoutersOptions;
  readonly #unsubscribe: () => void;
  /** Keyed by the peer, the local AS number and the next hops, so that a change of any of them opens a new session. */
  readonly #sessions = new Map<string, Kept>();
  #addresses: readonly string[] = [];
  #cancelCheck: (() => void) | undefined;
  #hasLeft = false;

  constructor(options: RoutersOptions) {
    this.#options = options;
    const { view } = options;
    this.#unsubscribe = view.subscribe((changes, complete) => {
      const matters = changes.some(({ resource }) => resource !== 'pods' && resource !== 'networkpolicies');
      if (complete && matters && (view.bgp || this.#sessions.size > 0)) this.check();
    });
  }

  /** Returns each router's session state, for metrics. */
  states(): [router: string, isUp: boolean][] {
    return [...this.#sessions].map(([key, { state }]) => [(JSON.parse(key) as [BgpPeer])[0].address, state.isUp]);
  }

  /** The number of addresses that this node offers to the routers, whether or not a session is established. */
  get addressCount(): number {
    return this.#addresses.length;
  }

  /** Schedules an update. Call it when the configuration or the view changes. */
  check(): void {
    this.#cancelCheck ??= this.#options.clock.setTimer(settleMs, () => {
      this.#cancelCheck = undefined;
      this.#apply();
    });
  }

  /**
   * Closes the sessions without withdrawing the routes. Routers that support graceful restart keep the routes until the
   * next agent process connects or the restart time expires.
   */
  stop(): void {
    this.#unsubscribe();
    this.#cancelCheck?.();
    for (const { session } of this.#sessions.values()) session.stop(false);
  }

  /** Withdraws the routes at once for a host shutdown. No session is opened afterwards. */
  leave(): void {
    this.#hasLeft = true;
    this.#apply();
  }

  #apply(): void {
    const { view, nodeName } = this.#options;
    const bgp = this.#hasLeft ? undefined : view.bgp;
    this.#addresses = bgp ? announcedAddresses(view, bgp.peers, nodeName) : [];
    const wanted = new Map(bgp ? this.#peers(bgp) : []);
    for (const [key, { session }] of this.#sessions) {
      if (wanted.has(key)) continue;
      session.stop(true);
      this.#sessions.delete(key);
    }
    for (const [key, start] of wanted) if (!this.#sessions.has(key)) this.#sessions.set(key, start());
    for (const { session } of this.#sessions.values()) session.announce(this.#addresses);
  }

  #peers({ asn, peers }: BgpConfig): [key: string, start: () => Kept][] {
    const node = this.#options.view.nodes.get(this.#options.nodeName);
    const own = (node?.status?.addresses ?? [])
      .filter(({ type }) => type === 'InternalIP')
      .map(({ address }) => address);
    const nextHops = new Map<IpFamily, string>();
    for (const address of own) {
      const family = isIPv6(address) ? 'IPv6' : 'IPv4';
      if (!nextHops.has(family)) nextHops.set(family, address);
    }
    if (nextHops.size === 0) return [];
    return peersOf(node, peers).map((peer) => [
      JSON.stringify([peer, asn, ...nextHops]),
      () => this.#start(peer, asn, nextHops),
    ]);
  }

  #start(peer: BgpPeer, asn: number, nextHops: ReadonlyMap<IpFamily, string>): Kept {
    const { random, clock } = this.#options;
    const { address: host, port = defaultPort } = peer;
    const kept: { -readonly [K in keyof Kept]: Kept[K] } = { session: undefined!, state: { isUp: false } };
    kept.session = new BgpSession({
      ...{ peer, asn, nextHops, random, clock },
      routerId: nextHops.get('IPv4') ?? identifierOf(nextHops.get('IPv6')!),
      connect: () => connect({ host, port }),
      onState: (state) => {
        this.#reportState(peer, kept.state, state);
        kept.state = state;
      },
    });
    return kept;
  }

  /** Logs and records an event once per state change, not per connection attempt. */
  #reportState({ address, asn }: BgpPeer, before: SessionState, { isUp, problem }: SessionState): void {
    if (before.isUp === isUp && before.problem === problem) return;
    const { logger, onEvent } = this.#options;
    const router = `${address} (AS ${asn})`;
    if (isUp) {
      logger.info({ router }, 'BGP session established');
      onEvent(
        'Normal',
        'RouterConnected',
        `BGP session established with ${router}, for announcing load balancer addresses`,
      );
    } else {
      logger.warn({ router, problem }, 'no BGP session with the router, will retry');
      onEvent('Warning', 'RouterNotConnected', `no BGP session with ${router}: ${problem}`);
    }
  }
}

/** Derives a BGP identifier by hashing an IPv6 address. RFC 6286 allows any number that is unique in the AS. */
function identifierOf(address: string): string {
  let value = 0x811c9dc5;
  for (const char of address) value = Math.imul(value ^ char.charCodeAt(0), 0x01000193) >>> 0;
  return formatIp({ family: 4, value: BigInt(value) });
}
