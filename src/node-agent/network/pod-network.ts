/**
 * Reconciles the node's pod network with the result of `planPodNetwork`, in the agent's network namespace, and repairs
 * it after external changes. Reconciliations run one at a time, each with a fresh plan. containerd notices a changed
 * CNI configuration on its own. If a third-party CNI configuration exists or `podNetwork` is false, the pod network is
 * left to another plugin, unless the cluster encrypts pod traffic, which another plugin would carry unencrypted.
 */

import { readFileSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import { replaceFile } from '../../lib/fs/durable-file.ts';
import { watchDirectory } from '../../lib/fs/watch-directory.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Nftables } from '../../network/nftables/index.ts';
import { masquerade } from '../../network/pods/masquerade.ts';
import {
  cniConfig,
  type Link,
  type Neighbour,
  type Overlay,
  type PodNetworkPlan,
  parseRoutes,
  planPodNetwork,
  podRanges,
  type Route,
  routeArguments,
  routeChanges,
  routeProtocol,
  type Tunnel,
  tunnelName,
  tunnelPort,
} from '../../network/pods/plan.ts';
import { isIPv6Range } from '../../network/range.ts';
import type { NetworkView } from '../../network/view.ts';
import type { Encryption } from './encryption.ts';
import { forwardIPv6 } from './forward-ipv6.ts';
import { type IpLink, ip, ipBatch, ipJson } from './ip.ts';
import { MasqueradeTable } from './masquerade-table.ts';
import { completePodNetworkOptions, type ReleasedPodNetworkOptions } from './released-options.ts';

const configName = '10-trimast.conflist';
/**
 * The delay before the first retry of a failed reconciliation. Brief failures are normal, because a device that is
 * being deleted is still listed while its routes are removed.
 */
const retryMs = 300;
const maxRetryMs = 5_000;
const settleMs = 100;
const conflictMessage =
  'another CNI plugin is configured or podNetwork is false, but encrypted pod traffic needs the built-in pod network, which stays in use. Remove any other CNI plugin and set podNetwork to true, or set network.encryption to "none"';

export interface PodNetworkOptions {
  readonly nodeName: string;
  readonly cniConfDir: string;
  readonly ipamDir: string;
  readonly overlay: Overlay;
  /** If false, the pod network is left to another CNI plugin, unless the cluster encrypts pod traffic. */
  readonly podNetwork: boolean;
  readonly encryption: Pick<Encryption, 'device' | 'isOn' | 'apply' | 'remove'>;
  readonly clusterDns: readonly string[];
  readonly view: NetworkView;
  readonly nftables: Nftables;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called after a route, the tunnel device or a forwarding sysctl has been restored following an external change. */
  onRepaired(what: string): void;
  onEvent(type: 'Warning', reason: string, message: string): void;
  /**
   * Called with the pod CIDRs of all nodes, or with an empty list while another CNI plugin provides the pod network.
   */
  onRanges(ranges: readonly string[]): void;
}

export class PodNetwork {
  readonly table: MasqueradeTable;
  readonly #options: PodNetworkOptions;
  /**
   * Keys of the routes, tunnel and forwarding setting already applied, so that applying one again counts as a repair.
   * It also holds keys of problems already reported.
   */
  readonly #applied = new Set<string>();
  #plan: PodNetworkPlan | undefined;
  #dirty = false;
  #running: Promise<void> | undefined;
  #stopped = false;
  #cancelTimer: (() => void) | undefined;
  #hasLoggedForeign = false;
  #hasLeft = false;
  #failures = 0;
  #failure: string | undefined;
  #stopWatching: (() => void) | undefined;

  constructor(options: ReleasedPodNetworkOptions) {
    this.#options = completePodNetworkOptions(options);
    this.table = new MasqueradeTable(options.nftables, options.clock);
    options.view.subscribe((changes, complete) => {
      // Waits for the complete view, because an incomplete set of nodes would remove the routes to the missing ones.
      if (complete && changes.some(({ resource }) => resource === 'nodes')) this.check();
    });
  }

  /** The routes of the last plan. */
  get routes(): readonly Route[] {
    return this.#plan?.routes ?? [];
  }

  /** The error of the last reconciliation, if it failed. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** Schedules a reconciliation, unless the view is still incomplete. */
  check(): void {
    if (!this.#options.view.complete) return;
    this.#dirty = true;
    this.#later(settleMs);
  }

  /**
   * Schedules a reconciliation if IP forwarding has been turned off. `sysctl --system` does that on hardened hosts,
   * which disconnects the pods. Returns the sysctls that are off.
   */
  checkForwarding(): string[] {
    const off = this.#plan && !this.#hasLeft ? forwardingTurnedOff(this.#plan) : [];
    if (off.length > 0) this.check();
    return off;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancelTimer?.();
    this.#stopWatching?.();
    this.table.stop();
    await this.#running;
  }

  #later(delayMs: number): void {
    if (this.#cancelTimer || this.#stopped) return;
    this.#cancelTimer = this.#options.clock.setTimer(delayMs, () => {
      this.#cancelTimer = undefined;
      this.#running ??= this.#run().finally(() => {
        this.#running = undefined;
        if (this.#dirty) this.#later(Math.min(maxRetryMs, retryMs * Math.max(1, this.#failures)));
      });
    });
  }

  async #run(): Promise<void> {
    while (this.#dirty && !this.#stopped) {
      this.#dirty = false;
      try {
        await this.#apply();
        this.#failures = 0;
        this.#failure = undefined;
      } catch (error) {
        this.#options.logger.error({ err: error }, 'cannot configure the pod network, will retry');
        this.#dirty = true;
        this.#failures++;
        this.#failure = (error as Error).message;
        return;
      }
    }
  }

  /** Watches the directory, because third-party CNI configurations are added and removed by their own pods. */
  #followConfigs(): void {
    const { cniConfDir, logger } = this.#options;
    this.#stopWatching ??= watchDirectory(cniConfDir, () => this.check(), {
      onPolling: (err) =>
        logger.warn({ err }, 'cannot watch the CNI configuration directory; changes to it will be noticed late'),
    });
  }

  async #apply(): Promise<void> {
    const { view, nodeName, overlay, clusterDns: dns, encryption, logger } = this.#options;
    await mkdir(this.#options.cniConfDir, { recursive: true });
    this.#followConfigs();
    const isEncrypted = encryption.isOn;
    if (!isEncrypted) await encryption.remove();
    if (!this.#options.podNetwork || (await this.#isForeign())) {
      if (!isEncrypted) return this.#leave();
      if (this.#first('conflict')) this.#options.onEvent('Warning', 'PodNetworkConflict', conflictMessage);
    }
    this.#hasLeft = false;
    const links = await readLinks();
    const wireguardDevice = isEncrypted ? encryption.device : undefined;
    const plan = planPodNetwork({
      nodeName,
      nodes: view.nodes.values(),
      links: links.map(toLink),
      overlay,
      dns,
      wireguardDevice,
    });
    if (isEncrypted) await encryption.apply(plan, links);
    if (!plan) return;
    this.#options.onRanges([...view.nodes.values()].flatMap(podRanges));
    this.#plan = plan;
    for (const problem of plan.problems)
      this.#first(`problem ${problem}`) &&
        logger.warn({ problem }, 'the pod network cannot reach the pods of another node');
    this.table.set(masquerade(plan.ranges, view.nodes.values()));
    const repaired = [...(await this.#tunnel(plan, links)), ...(await this.#routes(plan))];
    if (!this.#first('forwarding')) repaired.push(...forwardingTurnedOff(plan));
    await this.#configureCni(plan);
    if (repaired.length === 0) return;
    logger.warn({ repaired }, 'pod network repaired after an external change');
    this.#options.onRepaired(repaired.slice(0, 10).join(', '));
  }

  async #tunnel(plan: PodNetworkPlan, links: readonly IpLink[]): Promise<string[]> {
    const present = links.find(({ ifname }) => ifname === tunnelName);
    const { tunnel } = plan;
    if (!tunnel) {
      if (present) await ip('link', 'delete', tunnelName);
      this.#applied.delete(tunnelName);
      return [];
    }
    const repaired: string[] = [];
    const lines = tunnelCommands(tunnel, present);
    if (lines.length > 0) {
      await ipBatch(lines);
      if (!this.#first(tunnelName)) repaired.push(`device ${tunnelName}`);
      this.#options.logger.info({ ...tunnel }, 'tunnel set');
    } else this.#first(tunnelName);
    const neighbours = await ipJson<{ dst: string; lladdr?: string; state?: string[] }>(
      'neigh',
      'show',
      'dev',
      tunnelName,
      'nud',
      'permanent',
    );
    const macs = new Map(neighbours.map(({ dst, lladdr = '' }) => [dst, lladdr]));
    const missing = plan.neighbours.filter(({ address, mac }) => macs.get(address) !== mac);
    const wanted = new Set(plan.neighbours.map(({ address }) => address));
    const stale = [...macs.keys()].filter((address) => !wanted.has(address));
    const changes = [
      ...missing.map(neighbourCommand),
      ...stale.map((address) => `neigh del ${address} dev ${tunnelName}`),
    ];
    if (changes.length > 0) await ipBatch(changes);
    return repaired;
  }

  async #routes(plan: PodNetworkPlan): Promise<string[]> {
    const repaired: string[] = [];
    for (const family of ['-4', '-6'] as const) {
      const isOf = ({ destination }: { destination: string }) => isIPv6Range(destination) === (family === '-6');
      const current = parseRoutes(await ip(family, 'route', 'show', 'proto', String(routeProtocol)));
      const { replace, remove } = routeChanges(current, plan.routes.filter(isOf));
      const tunnelled = new Map(current.map(({ destination, tunnelTo }) => [destination, tunnelTo !== undefined]));
      for (const route of replace) {
        const { destination } = route;
        const wasTunnelled = tunnelled.get(destination);
        // Deletes the old route first, so that the tunnel's remote end is not reached through the route being replaced.
        if (wasTunnelled !== undefined && wasTunnelled !== (route.tunnelTo !== undefined))
          await ip(family, 'route', 'del', destination, 'proto', String(routeProtocol));
        const args = routeArguments(route, plan);
        const key = [destination, ...args].join(' ');
        await ip(family, 'route', 'replace', ...args);
        // Forgets earlier routes to this destination, so that a route that changes back with the plan does not count as
        // a repair.
        for (const old of this.#applied)
          if (old !== key && old.startsWith(`${destination} `)) this.#applied.delete(old);
        if (this.#first(key)) this.#options.logger.info({ ...route }, 'route set');
        else repaired.push(`route to ${route.destination}`);
      }
      for (const { destination } of remove) {
        await ip(family, 'route', 'del', destination, 'proto', String(routeProtocol));
        for (const key of this.#applied) if (key.startsWith(`${destination} `)) this.#applied.delete(key);
      }
    }
    return repaired;
  }

  async #configureCni({ ranges, mtu }: PodNetworkPlan): Promise<void> {
    const { cniConfDir, ipamDir, logger } = this.#options;
    await writeFile('/proc/sys/net/ipv4/ip_forward', '1');
    if (ranges.some(isIPv6Range)) await forwardIPv6();
    const config = cniConfig(ranges, mtu, ipamDir);
    const path = join(cniConfDir, configName);
    if ((await readFile(path, 'utf8').catch(() => '')) === config) return;
    await mkdir(ipamDir, { recursive: true });
    await replaceFile(path, config);
    logger.info({ ranges, mtu }, 'pod network configured');
  }

  async #isForeign(): Promise<boolean> {
    const files = await readdir(this.#options.cniConfDir).catch(() => []);
    const foreign = files.filter((file) => file !== configName && /\.(conf|conflist|json)$/.test(file));
    if (foreign.length > 0 && !this.#hasLoggedForeign)
      this.#options.logger.info({ foreign }, 'found a third-party CNI configuration for the pod network');
    this.#hasLoggedForeign = foreign.length > 0;
    return foreign.length > 0;
  }

  /** Removes the built-in pod network, because another CNI plugin has taken over. */
  async #leave(): Promise<void> {
    const { cniConfDir } = this.#options;
    this.#options.onRanges([]);
    this.#plan = undefined;
    await rm(join(cniConfDir, configName), { force: true });
    if (this.#hasLeft) return;
    this.#applied.clear();
    await this.table.remove();
    for (const family of ['-4', '-6']) await ip(family, 'route', 'flush', 'proto', String(routeProtocol));
    if ((await readLinks()).some(({ ifname }) => ifname === tunnelName)) await ip('link', 'delete', tunnelName);
    this.#hasLeft = true;
  }

  #first(key: string): boolean {
    if (this.#applied.has(key)) return false;
    this.#applied.add(key);
    return true;
  }
}

function tunnelCommands({ mac, mtu, addresses }: Tunnel, present: IpLink | undefined): string[] {
  const lines: string[] = [];
  if (present && present.address !== mac) lines.push(`link delete ${tunnelName}`);
  if (present?.address !== mac)
    lines.push(
      `link add ${tunnelName} address ${mac} type vxlan external dstport ${tunnelPort} nolearning udp6zerocsumrx`,
    );
  const isUp = present?.address === mac && present.mtu === mtu && present.flags?.includes('UP');
  if (!isUp) lines.push(`link set ${tunnelName} mtu ${mtu} up`);
  const has = new Set(
    present?.address === mac ? present.addr_info?.map(({ local, prefixlen }) => `${local}/${prefixlen}`) : [],
  );
  for (const address of addresses)
    if (!has.has(address))
      lines.push(`address replace ${address} dev ${tunnelName}${isIPv6Range(address) ? ' nodad' : ''}`);
  return lines;
}

function neighbourCommand({ address, mac }: Neighbour): string {
  return `neigh replace ${address} lladdr ${mac} nud permanent dev ${tunnelName}`;
}

function readLinks(): Promise<IpLink[]> {
  return ipJson<IpLink>('address', 'show');
}

/** Keeps only the addresses that can show another node to be on-link: global ones, not on the tunnel or loopback. */
function toLink({ ifname, mtu, addr_info: addresses = [] }: IpLink): Link {
  const usable = ifname === tunnelName || ifname === 'lo' ? [] : addresses.filter(({ scope }) => scope === 'global');
  return { name: ifname, mtu, addresses: usable.map(({ local, prefixlen }) => `${local}/${prefixlen}`) };
}

/** The names of the forwarding sysctls that the plan needs and that are 0. */
function forwardingTurnedOff({ ranges }: PodNetworkPlan): string[] {
  const names = ['net.ipv4.ip_forward', ...(ranges.some(isIPv6Range) ? ['net.ipv6.conf.all.forwarding'] : [])];
  return names.filter((name) => readFileSync(`/proc/sys/${name.replaceAll('.', '/')}`, 'utf8').trim() === '0');
}
