/**
 * Serves cluster DNS on this node. The DNS addresses are assigned to the node's loopback link, so pods do not depend on
 * another node for DNS while the agent runs. Addresses that are removed externally are restored.
 */
import { networkInterfaces } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { ClusterZone } from '../../dns/cluster-zone.ts';
import type { Server } from '../../dns/forward/exchange.ts';
import { Forwarder } from '../../dns/forward/forwarder.ts';
import { Resolver } from '../../dns/resolver.ts';
import { DnsServer } from '../../dns/server.ts';
import { ServiceIndex } from '../../dns/service-index.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Nftables } from '../../network/nftables/index.ts';
import { rangeContains } from '../../network/range.ts';
import type { NetworkView } from '../../network/view.ts';
import {
  allowEarlyListening,
  giveUpDnsAddresses,
  renewalMs,
  renewDnsAddresses,
  takeDnsAddresses,
} from './dns-addresses.ts';
import { dnsGuard } from './dns-guard.ts';

const port = 53;
const retryMs = 1_000;
const lastAnswersMs = 50;
/** The size of the cache of source addresses that are known to belong to this node or its pods. */
const maxKnownClients = 10_000;
/** How long the list of the node's own addresses is cached. */
const ownAddressesMs = 5_000;

export interface DnsServiceOptions {
  readonly nodeName: string;
  readonly addresses: readonly string[];
  readonly domain: string;
  /** The upstream servers for names outside the cluster domain. */
  readonly servers: readonly Server[];
  readonly stubDomains: ReadonlyMap<string, readonly Server[]>;
  readonly view: NetworkView;
  readonly nftables: Nftables;
  readonly random: () => number;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class DnsService {
  readonly #options: DnsServiceOptions;
  readonly #resolver: Resolver;
  readonly #forwarder: Forwarder;
  readonly #server: DnsServer;
  readonly #listening = new Set<string>();
  readonly #clients = new Map<string, boolean>();
  #ownAddresses: ReadonlySet<string> = new Set();
  #ownAddressesAtMs = Number.NEGATIVE_INFINITY;
  #working: Promise<void> = Promise.resolve();
  #cancelNext: (() => void) | undefined;
  #stopped = false;
  #servers: readonly Server[];

  constructor(options: DnsServiceOptions) {
    const { view, domain, addresses, servers, stubDomains, clock, logger, random } = options;
    this.#options = options;
    this.#servers = servers;
    if (servers.length === 0)
      logger.warn('no upstream DNS server is configured, so pods can resolve only cluster names and stub domains');
    const index = new ServiceIndex(view);
    const zone = new ClusterZone({ domain, addresses, index });
    this.#forwarder = new Forwarder({ servers, stubDomains, clock, logger });
    this.#resolver = new Resolver({ index, zone, forwarder: this.#forwarder, random });
    this.#server = new DnsServer({
      resolver: this.#resolver,
      isTrusted: (address) => this.#isTrusted(address),
      clock,
      logger,
    });
    view.subscribe((changes) => {
      this.#resolver.apply(changes);
      if (changes.some(({ resource }) => resource === 'nodes' || resource === 'pods')) this.#clients.clear();
    });
  }

  /** Resolves once the addresses are assigned and served, or a retry has been scheduled. */
  start(): Promise<void> {
    return this.check();
  }

  get counts() {
    return { ...this.#resolver.counts, ...this.#forwarder.counts };
  }

  get requests(): Readonly<Record<string, number>> {
    return this.#server.requests;
  }

  /** Returns the number of responses for each response code. */
  responses(): Iterable<readonly [rcode: string, count: number]> {
    return this.#server.responses();
  }

  /**
   * Replaces the upstream servers. An unchanged list is ignored, which preserves the server order that the forwarder
   * has learned.
   */
  setServers(servers: readonly Server[]): void {
    if (isDeepStrictEqual(servers, this.#servers)) return;
    this.#servers = servers;
    this.#forwarder.setServers(servers);
    this.#options.logger.info({ servers }, 'upstream DNS servers changed');
  }

  /** Restores any missing addresses, listeners and rules. */
  check(): Promise<void> {
    this.#working = this.#working.then(() => this.#ensure());
    return this.#working;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancelNext?.();
    await this.#working;
    await giveUpDnsAddresses(this.#options.addresses).catch((error: unknown) =>
      this.#options.logger.warn(
        { err: error },
        'cannot remove the DNS addresses from this node; queries may be lost until the addresses expire',
      ),
    );
    // Waits briefly, so that queries in flight are still served.
    await sleep(lastAnswersMs, { clock: this.#options.clock });
    this.#forwarder.close();
    await this.#server.close();
  }

  async #ensure(): Promise<void> {
    if (this.#stopped) return;
    const { addresses, nftables, logger } = this.#options;
    try {
      void nftables.set(dnsGuard(addresses));
      for (const address of addresses) {
        if (this.#listening.has(address)) continue;
        await allowEarlyListening(address);
        await this.#server.listen(address, port);
        this.#listening.add(address);
        logger.info({ address }, 'serving cluster DNS');
      }
      this.#renewLater(await takeDnsAddresses(addresses));
    } catch (error) {
      logger.error({ err: error }, 'cannot set up cluster DNS on this node, will retry');
      this.#cancelNext?.();
      this.#cancelNext = this.#options.clock.setTimer(retryMs, () => void this.check());
    }
  }

  #renewLater(lent: readonly string[]): void {
    this.#cancelNext?.();
    if (lent.length === 0 || this.#stopped) return;
    this.#cancelNext = this.#options.clock.setTimer(renewalMs, () => {
      this.#working = this.#working.then(async () => {
        if (this.#stopped) return;
        await renewDnsAddresses(lent).then(
          () => this.#renewLater(lent),
          () => this.#ensure(),
        );
      });
    });
  }

  /** Whether the source address belongs to this node or one of its pods. */
  #isTrusted(address: string): boolean {
    const known = this.#clients.get(address);
    if (known !== undefined) return known;
    const trusted = this.#isOwn(address) || this.#isOwnPod(address);
    if (this.#clients.size >= maxKnownClients) this.#clients.clear();
    if (trusted) this.#clients.set(address, trusted);
    return trusted;
  }

  #isOwn(address: string): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#ownAddressesAtMs >= ownAddressesMs) {
      this.#ownAddressesAtMs = nowMs;
      this.#ownAddresses = new Set(
        Object.values(networkInterfaces()).flatMap((its) => its!.map((info) => info.address)),
      );
    }
    return this.#ownAddresses.has(address);
  }

  #isOwnPod(address: string): boolean {
    const { view, nodeName } = this.#options;
    const ranges = view.nodes.get(nodeName)?.spec?.podCIDRs ?? [];
    if (ranges.some((range) => rangeContains(range, address))) return true;
    // With a third-party pod network, pod IPs may lie outside the node's pod CIDRs.
    for (const { spec, status } of view.pods.values())
      if (spec?.nodeName === nodeName && status?.podIPs?.some(({ ip }) => ip === address)) return true;
    return false;
  }
}
