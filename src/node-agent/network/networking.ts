/** Puts the parts of a node's networking together: everything that follows the {@link NetworkView}. */

import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import type { ChannelCredentials } from '@grpc/grpc-js';
import type { PortReport } from '../../api/kinds/service/node-load-balancer.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { Prng } from '../../lib/prng.ts';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import type { Claim } from '../../network/addresses/claims.ts';
import { FirewallKeeper } from '../../network/firewall/keeper.ts';
import type { FirewallStatus } from '../../network/firewall/types.ts';
import { createNftCommand, Nftables } from '../../network/nftables/index.ts';
import type { Overlay, Route } from '../../network/pods/plan.ts';
import { PolicyEnforcer } from '../../network/policies/index.ts';
import { policyTableName } from '../../network/policies/planner.ts';
import type { OnProblem } from '../../network/problems.ts';
import { ServiceProxy, servicesTable } from '../../network/services/index.ts';
import { NetworkView } from '../../network/view.ts';
import type { EncryptionStatus } from '../../network/wireguard/status.ts';
import { dataPaths } from '../data-paths.ts';
import type { MasterList } from '../session/master-list.ts';
import { createAskNode } from './addresses/ask-node.ts';
import { Announcer, isLentAddress } from './announcer.ts';
import { isRenewal } from './dns-addresses.ts';
import { dnsServers } from './dns-config.ts';
import { DnsService } from './dns-service.ts';
import { Encryption, type EncryptionOptions } from './encryption.ts';
import { NetworkFeed } from './feed.ts';
import { monitorIp } from './ip.ts';
import { NeighbourWatch } from './neighbour-watch.ts';
import { NetworkMetrics } from './network-metrics.ts';
import { PodNetwork } from './pod-network.ts';
import { Routers } from './routers.ts';

/** Changes that come within this time are looked at together. */
const settleMs = 50;
const tableCheckMs = 2_000;
/** The host's resolvers and its forwarding sysctls are polled. */
const hostCheckMs = 5_000;
/** A master on the same machine sees pods' own addresses. */
const apiPort = 6443;

export interface NetworkingOptions {
  readonly nodeName: string;
  readonly masters: readonly string[] | MasterList;
  readonly credentials: ChannelCredentials;
  /** Of this node, for other nodes. */
  readonly certificates: ReloadingCertificates;
  /** Where what masters said is kept over a restart. */
  readonly networkFile: string;
  /** A folder of the agent's own. */
  readonly dataDir: string;
  readonly clusterDns: readonly string[];
  readonly clusterDomain: string;
  /** Of the node's resolv.conf. It is read again periodically, so it may be a getter. */
  readonly nameservers: readonly string[];
  readonly dns?: DnsSettings | undefined;
  readonly cniConfDir: string;
  readonly ipamDir: string;
  readonly overlay: Overlay;
  /** False leaves that part to other software. */
  readonly podNetwork: boolean;
  readonly serviceProxy: boolean;
  readonly networkPolicy: boolean;
  readonly annotate: EncryptionOptions['annotate'];
  readonly hostFirewall: 'auto' | 'never';
  /** Of the agent's HTTPS server. */
  readonly port: number;
  /** Of the node, for people to read. */
  onEvent(type: 'Normal' | 'Warning', reason: string, message: string): void;
  /** A Service or NetworkPolicy cannot be served as it is written. */
  readonly onProblem?: OnProblem;
  /** Neighbours that this node cannot reach, and itself while a link is down on which it should answer: all of them, when that changes. */
  onUnreachable(nodes: readonly string[]): void;
  /** Which ports of LoadBalancer Services this node serves on its own addresses. */
  onBalancerPorts?(report: PortReport): void;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface DnsSettings {
  /** `address` or `address:port`: who is asked for names that are not the cluster's; default the node's resolvers. */
  readonly servers?: readonly string[];
  /** By domain: who is asked for what ends with it. */
  readonly stubDomains?: Readonly<Record<string, readonly string[]>>;
}

export interface Networking {
  readonly view: NetworkView;
  /** One per node: whoever needs a table of rules sets it here. */
  readonly nftables: Nftables;
  readonly policies: PolicyEnforcer | undefined;
  /** Resolves when a new pod cannot send in clear what should be encrypted. */
  readonly guarded: Promise<void>;
  encryption(): EncryptionStatus;
  /** Another node says who answers for addresses of load balancers; returns what is known here. */
  answerClaims(claims: readonly Claim[]): Claim[];
  firewall(): Promise<FirewallStatus>;
  /** To the pods of other nodes. */
  routes(): readonly Route[];
  /** For Prometheus. */
  metrics(): Promise<string>;
  /** For a shutdown of the machine: routers stop sending it the traffic of load balancers. */
  withdrawRoutes(): void;
  /** Leaves routes and rules as they are: existing connections go on, and the next agent adopts them. */
  stop(): Promise<void>;
}

/** Resolves once what was known before a restart is in the view; masters need not be there. */
export async function startNetworking(options: NetworkingOptions): Promise<Networking> {
  const { nodeName, masters, credentials, networkFile: file, dataDir, clock, logger } = options;
  const view = new NetworkView();
  const prng = new Prng(randomInt(2 ** 32));
  const random = () => prng.float();
  const onRepaired = (what: string) =>
    options.onEvent('Warning', 'NetworkRepaired', `changed by somebody else and put right: ${what}`);
  const metrics: NetworkMetrics = new NetworkMetrics({
    view,
    policyCount: () => policies?.policyCount ?? 0,
    dnsAnswers: () => dns?.counts ?? {},
    dnsRequests: () => Object.entries(dns?.requests ?? {}),
    dnsResponses: () => dns?.responses() ?? [],
    drops: async () => policies?.drops() ?? new Map(),
    routers: () => routers.states(),
    routedAddresses: () => routers.addressCount,
  });
  const onFailed = (table: string) => metrics.failed(table);
  const tableRepaired = (table: string) => {
    metrics.repaired(table);
    onRepaired(`table ${table}`);
  };
  const command = await createNftCommand(dataDir);
  const nftables = new Nftables({ command, clock, logger, onRepaired: tableRepaired, onFailed });
  nftables.start();
  const feed = new NetworkFeed({
    ...{ nodeName, masters, credentials, view, file, clock, logger, random },
    onWord: (revision) => announcer.heardMaster(revision),
    onBgp: () => routers.check(),
    onEncryption: () => pods.check(),
  });
  const firewall = new FirewallKeeper({
    mode: options.hostFirewall,
    ports: [apiPort, options.port],
    dns: options.clusterDns,
    onWarning: (message) => options.onEvent('Warning', 'HostFirewall', message),
    clock,
    logger,
  });
  const onRanges = (ranges: readonly string[]) => firewall.setRanges(ranges);
  const encryption = new Encryption({
    ...{ ...options, view, nftables, live: feed.live },
    keyDir: dataPaths(dataDir).wireguard,
    onDue: () => pods.check(),
  });
  const pods: PodNetwork = new PodNetwork({ ...options, view, nftables, encryption, onRepaired, onRanges });
  const dns = createDns(options, view, nftables, random);
  // The view's objects do not name their kind.
  const problemsOf =
    (apiVersion: string, kind: string): OnProblem =>
    (object, reason, message) =>
      options.onProblem?.({ ...object, apiVersion, kind }, reason, message);
  const proxy = !options.serviceProxy
    ? undefined
    : new ServiceProxy({
        nodeName,
        view,
        nftables,
        ready: Promise.race([feed.live, tableMissing(nftables, clock)]),
        ownDns: options.clusterDns,
        onSync: (ms) => metrics.synced(ms),
        onPorts: (report) => options.onBalancerPorts?.(report),
        onProblem: problemsOf('v1', 'Service'),
        logger: logger.child({ part: 'services' }),
      });
  let unreachable: readonly string[] = [];
  let isLinkDown = false;
  const tellUnreachable = () => options.onUnreachable(isLinkDown ? [...unreachable, nodeName] : unreachable);
  const announcer: Announcer = new Announcer({
    ...{ nodeName, view, random, clock, logger },
    file: join(dataDir, 'announced.json'),
    ask: createAskNode(options.certificates),
    askMasters: () => feed.renew(),
    onLinkDown(isDown) {
      isLinkDown = isDown;
      tellUnreachable();
    },
    onEvent: options.onEvent,
  });
  const routers: Routers = new Routers({ nodeName, view, random, clock, logger, onEvent: options.onEvent });
  const policies = !options.networkPolicy
    ? undefined
    : new PolicyEnforcer({
        nodeName,
        view,
        nftables,
        dns: options.clusterDns,
        live: feed.live,
        onSync: (ms) => metrics.policiesSynced(ms),
        onProblem: problemsOf('networking.k8s.io/v1', 'NetworkPolicy'),
        clock,
        logger: logger.child({ part: 'policies' }),
      });
  const neighbours = new NeighbourWatch({
    ...{ nodeName, view, clock },
    onChange(nodes) {
      unreachable = nodes;
      tellUnreachable();
      announcer.neighboursChanged();
    },
  });
  if (!proxy) for (const family of ['ip', 'ip6'] as const) await nftables.remove(family, servicesTable);
  if (!policies) await nftables.remove('inet', policyTableName);
  await feed.start();
  await dns?.start();
  const checkHost = () => {
    cancelHostCheck = clock.setTimer(hostCheckMs, checkHost);
    try {
      pods.checkForwarding();
      dns?.setServers(dnsServers(options.dns ?? {}, options.nameservers, options.clusterDns).servers);
    } catch (err) {
      logger.warn({ err }, "the host's resolvers and forwarding were not checked");
    }
  };
  let cancelHostCheck = clock.setTimer(hostCheckMs, checkHost);
  let cancelCheck: (() => void) | undefined;
  const stopMonitor = monitorIp(['link', 'address', 'route', 'rule'], options, (line) => {
    // Pods come and go all the time; what goes of them is theirs.
    if (line !== undefined && (isOfPod(line) || isRenewal(line) || isLentAddress(line))) return;
    cancelCheck ??= clock.setTimer(settleMs, () => {
      cancelCheck = undefined;
      void dns?.check();
      pods.check();
      announcer.check();
    });
  });
  return {
    view,
    nftables,
    policies,
    guarded: encryption.guarded,
    encryption: () => encryption.status,
    answerClaims: (claims) => announcer.answer(claims),
    metrics: () => metrics.text(),
    firewall: () => firewall.status(),
    routes: () => pods.routes,
    withdrawRoutes: () => routers.leave(),
    async stop() {
      stopMonitor();
      cancelHostCheck();
      cancelCheck?.();
      neighbours.stop();
      proxy?.stop();
      encryption.stop();
      firewall.stop();
      announcer.stop();
      routers.stop();
      policies?.stop();
      nftables.stop();
      await Promise.all([feed.stop(), pods.stop(), dns?.stop()]);
    },
  };
}

/** Resolves when the kernel has no rules for Services: then old ones are better than none. Asks until then. */
async function tableMissing(nftables: Nftables, clock: Clock): Promise<void> {
  for (;;) {
    const there = await nftables.isPresent('ip', servicesTable).catch(() => false);
    if (!there) return;
    await new Promise<void>((resolve) => clock.setTimer(tableCheckMs, resolve));
  }
}

/** The host's end of a pod's link, as CNI plugins name it. */
function isOfPod(line: string): boolean {
  return /\bveth[0-9a-f]{8}\b/.test(line);
}

function createDns(
  options: NetworkingOptions,
  view: NetworkView,
  nftables: Nftables,
  random: () => number,
): DnsService | undefined {
  const { clusterDns: addresses, clusterDomain: domain, nodeName, clock, logger } = options;
  if (addresses.length === 0) return undefined;
  const { servers, stubDomains } = dnsServers(options.dns ?? {}, options.nameservers, addresses);
  return new DnsService({ nodeName, addresses, domain, servers, stubDomains, view, nftables, random, clock, logger });
}
