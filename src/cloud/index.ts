/** Starts what a provider does for a cluster, and what a cluster without a cloud has in place of one. */
import type { Node, Service } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { backoffMs, delay } from '../client/backoff.ts';
import { EventRecorder } from '../client/events.ts';
import type { InformerSet } from '../client/informer-set.ts';
import type { LeaderContext } from '../client/types.ts';
import type { ControllerContext } from '../controllers/runtime/context.ts';
import type { Runnable } from '../controllers/runtime/control-loop.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { HolderProbe, type ProbedNode } from './bare-metal/holder-probe.ts';
import { parsePool } from './bare-metal/pools.ts';
import { createBareMetalProvider, holderAnnotation } from './bare-metal/provider.ts';
import { type CallLimits, CloudCalls } from './calls.ts';
import { createCloud } from './cloud.ts';
import { loadBalancerController } from './load-balancers/controller.ts';
import { nodeBalancerController } from './node-balancers/controller.ts';
import { isMarked, type NodeBalancerSettings } from './node-balancers/plan.ts';
import { nodeGroupController } from './node-groups/controller.ts';
import { cloudNodeLifecycleController } from './node-lifecycle/controller.ts';
import { cloudNodeController } from './nodes/controller.ts';
import type { CloudProvider } from './provider.ts';
import { RemoteCloud, type RemoteCloudOptions } from './remote/provider.ts';
import { cloudRouteController } from './routes/controller.ts';

export { parsePool } from './bare-metal/pools.ts';
export type { CallLimits, RemoteCloudOptions };

export interface ShrinkSettings {
  /** A machine of a node group may go when its node has been little used for so long. */
  readonly emptyNodeMs?: number | undefined;
}

export interface CloudOptions {
  readonly informers: InformerSet;
  /** Pools of addresses for load balancers without a cloud, as {@link parsePool} reads them. */
  readonly pools?: readonly string[] | undefined;
  /** Routers know the way to the pools (`network.bgp`); default: one node answers for each address on its link. */
  readonly arePoolsRouted?: boolean;
  /** Load balancers on the nodes' own addresses. Absent: no controller for them runs. */
  readonly onNodes?: Omit<NodeBalancerSettings, 'hasOtherBalancers'> | undefined;
  /** A provider that is a program of its own. */
  readonly remote?: (RemoteCloudOptions & CallLimits & ShrinkSettings) | undefined;
  /** Addresses of pods: ranges with commas between them. It may change. */
  readonly podCidr: string;
  /** Nodes that other nodes do not reach. */
  readonly cutOff?: () => ReadonlySet<string>;
  readonly clock: Clock;
  readonly logger: Logger;
}

const firstPauseMs = 500;
const maxPauseMs = 30_000;

/**
 * Runs until the leadership ends. `pools`, `arePoolsRouted` and `onNodes` of the options are read whenever they are
 * needed: call the returned function after one has changed.
 */
export function startClouds(context: LeaderContext, options: CloudOptions): () => void {
  const { remote } = options;
  /** Whether Services without a class go to the provider; undefined until it has said what it does. */
  let hasBalancers = remote ? undefined : false;
  const hasPools = () => (options.pools?.length ?? 0) > 0;
  const isHeldByNode = ({ metadata }: Service) => metadata?.annotations?.[holderAnnotation] !== undefined;
  // The controller of the nodes' own addresses releases a Service before another one may take it.
  const isFree = (service: Service) => !isMarked(service);
  const takes = (service: Service) =>
    isFree(service) && hasPools() && (hasBalancers === false || isHeldByNode(service));
  const ofNodes =
    options.onNodes &&
    nodeBalancerController(controllerContext(context, options, 'service-controller'), () => ({
      ...options.onNodes!,
      hasOtherBalancers: hasPools() || hasBalancers !== false,
    }));
  if (ofNodes) start(ofNodes, context, options.logger);
  let wakeBareMetal: (() => void) | undefined;
  const wake = () => {
    wakeBareMetal?.();
    ofNodes?.wake();
    if (hasPools()) wakeBareMetal ??= startBareMetal(context, options, takes);
  };
  if (hasPools()) wakeBareMetal = startBareMetal(context, options, takes);
  if (!remote) return wake;
  const connection = new RemoteCloud(remote);
  context.signal.addEventListener('abort', () => connection.close(), { once: true });
  void describe(connection, context.signal, options).then((provider) => {
    if (!provider) return;
    hasBalancers = provider.loadBalancers !== undefined;
    wake();
    startProvider(context, options, provider, (service) => isFree(service) && (!hasPools() || !isHeldByNode(service)));
  });
  return wake;
}

/** Until it answers; undefined once the leadership has ended. */
async function describe(
  connection: RemoteCloud,
  signal: AbortSignal,
  { clock, logger }: CloudOptions,
): Promise<CloudProvider | undefined> {
  for (let failures = 0; !signal.aborted; failures++) {
    try {
      return await connection.describe(signal);
    } catch (error) {
      if (!signal.aborted && (failures & (failures - 1)) === 0)
        logger.warn({ error: (error as Error).message }, 'the cloud provider does not answer; it is asked again');
      await delay(clock, backoffMs(failures, firstPauseMs, maxPauseMs), signal);
    }
  }
  return undefined;
}

/** `takes`: which Services without a class are this provider's. */
export function startProvider(
  context: LeaderContext,
  options: Pick<CloudOptions, 'informers' | 'remote' | 'podCidr' | 'clock' | 'logger'>,
  provider: CloudProvider,
  takes: (service: Service) => boolean = () => true,
): void {
  const { clock, logger } = options;
  const cloud = createCloud(provider, new CloudCalls(clock, context.signal, options.remote));
  const { machines, routes, loadBalancers: balancers, nodeGroups } = cloud;
  const parts = {
    machines: machines !== undefined,
    routes: routes !== undefined,
    loadBalancers: balancers !== undefined,
  };
  logger.info({ cloud: cloud.name, ...parts }, 'the cloud provider has answered');
  const of = (account: string) => controllerContext(context, options, account);
  if (machines) {
    start(cloudNodeController(of('cloud-node-controller'), cloud, machines), context, logger);
    start(cloudNodeLifecycleController(of('node-controller'), cloud, machines), context, logger);
  }
  if (nodeGroups) {
    const settings = { idleMs: options.remote?.emptyNodeMs, find: machines };
    start(nodeGroupController(of('cluster-autoscaler'), nodeGroups, settings), context, logger);
  }
  if (routes)
    start(
      cloudRouteController(of('route-controller'), routes, () => options.podCidr),
      context,
      logger,
    );
  if (balancers)
    start(loadBalancerController(of('service-controller'), { provider: cloud, balancers, takes }), context, logger);
}

/** What it returns looks at every load balancer again. */
function startBareMetal(
  context: LeaderContext,
  options: CloudOptions,
  takes: (service: Service) => boolean,
): () => void {
  const { informers, clock, logger, cutOff = () => new Set<string>() } = options;
  const services = informers.of<Service>(resources.services);
  const nodes = informers.of<Node>(resources.nodes);
  const holders = () => {
    const names = new Set<string>();
    for (const { metadata, spec } of services.list()) {
      const holder = metadata?.annotations?.[holderAnnotation];
      if (holder !== undefined && spec?.type === 'LoadBalancer') names.add(holder);
    }
    return [...names].flatMap((name) => probedNode(nodes.get(name)) ?? []);
  };
  const { signal } = context;
  const probe = new HolderProbe({ clock, signal, holders, cutOff, onChange: () => controller.wake() });
  const provider = createBareMetalProvider({
    get pools() {
      return (options.pools ?? []).map(parsePool);
    },
    silent: () => probe.silent,
    cutOff,
    get isRouted() {
      return options.arePoolsRouted ?? false;
    },
  });
  const balancers = provider.loadBalancers;
  const its = controllerContext(context, options, 'service-controller');
  const controller = loadBalancerController(its, { provider, balancers, takes });
  probe.start();
  start(controller, context, logger);
  return () => controller.wake();
}

function probedNode(node: Node | undefined): ProbedNode | undefined {
  const host = node?.status?.addresses?.find(({ type }) => type === 'InternalIP')?.address;
  const port = node?.status?.daemonEndpoints?.kubeletEndpoint?.Port;
  return host === undefined || port === undefined ? undefined : { name: node!.metadata!.name!, host, port };
}

function controllerContext(
  context: LeaderContext,
  { informers, clock, logger }: Pick<CloudOptions, 'informers' | 'clock' | 'logger'>,
  account: string,
): ControllerContext {
  const { signal, isBusy } = context;
  const clientOf = (name: string) => context.clientOf?.(name) ?? context.client;
  const client = clientOf(account);
  const recorderFor = (component: string) => new EventRecorder({ client, component, logger, clock, isBusy });
  return { client, clientOf, informers, signal, clock, logger, recorderFor };
}

function start(controller: Runnable, { signal }: LeaderContext, logger: Logger): void {
  controller.run().catch((error: unknown) => {
    if (!signal.aborted) logger.error({ err: error }, 'a controller of the cloud ended: this is a bug');
  });
}
