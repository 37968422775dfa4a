/** Starts the cloud provider's controllers, and their replacements for clusters without a cloud. */
import type { Node, Service } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { EventRecorder } from '../client/events.ts';
import type { InformerSet } from '../client/informer-set.ts';
import type { LeaderContext } from '../client/types.ts';
import type { ControllerContext } from '../controllers/runtime/context.ts';
import type { Runnable } from '../controllers/runtime/control-loop.ts';
import { backoffMs } from '../lib/async/backoff.ts';
import { sleep } from '../lib/async/sleep.ts';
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
import { GroupHistory } from './node-groups/history.ts';
import { cloudNodeLifecycleController } from './node-lifecycle/controller.ts';
import { cloudNodeController } from './nodes/controller.ts';
import type { CloudProvider } from './provider.ts';
import { RemoteCloud, type RemoteCloudOptions } from './remote/provider.ts';
import { cloudRouteController } from './routes/controller.ts';

export { parsePool } from './bare-metal/pools.ts';
export type { CallLimits, RemoteCloudOptions };
export { GroupHistory };

export interface ShrinkSettings {
  /** How long a node must be underutilized before its machine may be removed from its node group. */
  readonly emptyNodeMs?: number | undefined;
}

export interface CloudOptions {
  readonly informers: InformerSet;
  /** Address pools for load balancers without a cloud, in the format of {@link parsePool}. */
  readonly pools?: readonly string[] | undefined;
  /** Whether the pools are routed with BGP (`network.bgp`). By default one node announces each address on its link. */
  readonly arePoolsRouted?: boolean;
  /** The settings of load balancers that use the nodes' own addresses. If absent, their controller is not started. */
  readonly onNodes?: Omit<NodeBalancerSettings, 'hasOtherBalancers'> | undefined;
  /** A provider that runs as a separate process. */
  readonly remote?: (RemoteCloudOptions & CallLimits & ShrinkSettings) | undefined;
  /** The pod address ranges, comma-separated. The value may change at run time. */
  readonly podCidr: string;
  /** Returns the nodes that other nodes cannot reach. */
  readonly cutOff?: () => ReadonlySet<string>;
  /** The history of the node groups. Pass the same object each time this master becomes the leader. */
  readonly groupHistory?: GroupHistory | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

const firstPauseMs = 500;
const maxPauseMs = 30_000;

/**
 * Runs the controllers until leadership is lost. The options `pools`, `arePoolsRouted` and `onNodes` are read on each
 * use; call the returned function after changing any of them.
 */
export function startClouds(context: LeaderContext, options: CloudOptions): () => void {
  const { remote } = options;
  /** Whether the provider serves Services without a class. Undefined until it has reported its capabilities. */
  let hasBalancers = remote ? undefined : false;
  const hasPools = () => (options.pools?.length ?? 0) > 0;
  const isHeldByNode = ({ metadata }: Service) => metadata?.annotations?.[holderAnnotation] !== undefined;
  // The node load balancer controller must release a Service before another controller may take it.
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

/** Retries until the provider responds. Returns undefined once leadership is lost. */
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
        logger.warn({ error: (error as Error).message }, "cannot read the cloud provider's capabilities; retrying");
      await sleep(backoffMs(failures, firstPauseMs, maxPauseMs), { clock, signal });
    }
  }
  return undefined;
}

/**
 * Starts the controllers for the features that the provider supports. `takes` selects the Services without a class that
 * this provider serves.
 */
export function startProvider(
  context: LeaderContext,
  options: Pick<CloudOptions, 'informers' | 'remote' | 'podCidr' | 'groupHistory' | 'clock' | 'logger'>,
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
  logger.info({ cloud: cloud.name, ...parts }, 'connected to the cloud provider');
  const of = (account: string) => controllerContext(context, options, account);
  if (machines) {
    start(cloudNodeController(of('cloud-node-controller'), cloud, machines), context, logger);
    start(cloudNodeLifecycleController(of('node-controller'), cloud, machines), context, logger);
  }
  if (nodeGroups) {
    const settings = { idleMs: options.remote?.emptyNodeMs, find: machines, history: options.groupHistory };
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

/**
 * Starts the bare-metal load balancer controller and its probes. Returns a function that requeues every load balancer.
 */
function startBareMetal(
  context: LeaderContext,
  options: Omit<CloudOptions, 'podCidr'>,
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
    if (!signal.aborted) logger.error({ err: error }, 'a cloud controller stopped unexpectedly: this is a bug');
  });
}

/** @deprecated Use {@link startClouds}. */
export interface BareMetalCloudOptions extends Pick<CloudOptions, 'informers' | 'clock' | 'logger'> {
  readonly pools: readonly string[];
}

/** @deprecated Use {@link startClouds}. */
export function startBareMetalCloud(context: LeaderContext, options: BareMetalCloudOptions): void {
  startBareMetal(context, options, (service) => !isMarked(service));
}
