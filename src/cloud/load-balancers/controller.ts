/** Reconciles Services of type LoadBalancer with the provider's load balancers. */
import { isDeepStrictEqual } from 'node:util';
import type { Node, Service } from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { resources } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ReconcileResult } from '../../client/work-queue.ts';
import type { ControllerContext } from '../../controllers/runtime/context.ts';
import { ControlLoop, type Runnable } from '../../controllers/runtime/control-loop.ts';
import { holderAnnotation } from '../bare-metal/provider.ts';
import { CloudError, type CloudProvider, type LoadBalancer, type LoadBalancers } from '../provider.ts';
import { changesOf, cleanupFinalizer, isHeld, planBalancer, takesTraffic } from './plan.ts';

const serviceLabel = 'kubernetes.io/service-name';
const pendingMs = 5_000;
/**
 * How long a cloud is assumed to be able to execute an abandoned request: a failed call, or a call by the previous
 * leader.
 */
const lateMs = 20_000;

export interface LoadBalancerOptions {
  readonly provider: Pick<CloudProvider, 'name' | 'loadBalancerClass'>;
  readonly balancers: LoadBalancers;
  /** Whether this provider also serves the given Service without a class. Default: true. */
  readonly takes?: (service: Service) => boolean;
}

export interface LoadBalancerController extends Runnable {
  /** Requeues every load balancer. */
  wake(): void;
}

export function loadBalancerController(
  context: ControllerContext,
  { provider, balancers, takes = () => true }: LoadBalancerOptions,
): LoadBalancerController {
  const { atOnce = 1, holdsServices = false } = balancers;
  const claim = { loadBalancerClass: provider.loadBalancerClass, takes, holdsServices };
  const kind = { resource: resources.services, kind: 'Service', component: 'service-controller' };
  const loop = new ControlLoop<Service>(context, kind);
  /** Each Service as last passed to the provider, kept for cleanup if the Service is deleted without a finalizer. */
  const served = new Map<string, Service>();
  /**
   * By Service key, the time until which a failed call may still create a load balancer. `allLateUntilMs` is the same
   * deadline for the previous leader's calls.
   */
  const lateUntilMs = new Map<string, number>();
  const allLateUntilMs = context.clock.monotonicMs() + lateMs;
  /**
   * By Service key, the input of the last `ensure` call, if it left the load balancer ready. Used only for external
   * load balancers.
   */
  const settled = new Map<string, unknown>();

  const isWanted = (service: Service) => planBalancer(service, claim) === 'ensure';
  const all = () => loop.objects.list().filter(isWanted);
  const essence = (node: Node | undefined) => node && (holdsServices ? lastingPart(node) : passingPart(node));
  const nodes = loop.watches<Node>(resources.nodes, ({ object, old, isGone }) =>
    !isGone && isDeepStrictEqual(essence(object), essence(old)) ? [] : all(),
  );
  const slices = loop.watches<EndpointSlice>(resources.endpointSlices, ({ object: { metadata } }) => {
    const service = loop.objects.get(`${metadata?.namespace}/${metadata?.labels?.[serviceLabel]}`);
    // Endpoints matter only with the Local policy. An external load balancer health-checks the nodes itself.
    return service?.spec?.externalTrafficPolicy === 'Local' && !holdsServices ? [service] : [];
  });

  const runnable = loop.runs(atOnce, reconcile, {
    bury(key) {
      lateUntilMs.delete(key);
      return release(key, served.get(key));
    },
  });
  return { run: () => runnable.run(), wake: () => loop.wake(all()) };

  async function reconcile(service: Service): Promise<ReconcileResult | undefined> {
    const step = planBalancer(service, claim);
    if (step === 'ensure') return ensure(service);
    if (step === 'release') {
      await release(keyOf(service), service);
      const shown = service.spec?.type === 'LoadBalancer' ? service : await write(service, { ingress: [] });
      if (!holdsServices || !isHeld(shown)) return undefined;
      // Keep the finalizer and release again after the deadline, or a load balancer created late would leak.
      const requeueAfterMs = leftMs(keyOf(service));
      if (requeueAfterMs > 0) return { requeueAfterMs };
      await hold(shown, false);
    }
    return undefined;
  }

  async function ensure(service: Service): Promise<ReconcileResult | undefined> {
    const key = keyOf(service);
    const surroundings = {
      nodes: [...nodes.list()],
      endpointSlices: slices
        .byNamespace(service.metadata?.namespace ?? '')
        .filter(({ metadata }) => metadata?.labels?.[serviceLabel] === service.metadata?.name),
      services: [...loop.objects.list()],
    };
    // Skips the call if the input is unchanged: calls to an external provider are expensive, and this controller's own
    // writes also trigger a reconcile.
    const input = holdsServices && [inputOf(service), surroundings.nodes.map(lastingPart)];
    if (input && isDeepStrictEqual(settled.get(key), input)) return undefined;
    if (holdsServices && !isHeld(service)) {
      loop.recorder.record(service, 'Normal', 'EnsuringLoadBalancer', 'Ensuring load balancer');
      await hold(service, true);
    }
    const before = served.get(key);
    // First release the load balancer of an earlier, deleted Service with the same name.
    if (holdsServices && before && before.metadata?.uid !== service.metadata?.uid) await release(key, before);
    served.set(key, service);
    settled.delete(key);
    try {
      const balancer = await balancers.ensure(service, surroundings);
      await write(service, balancer);
      if (balancer.isPending) return { requeueAfterMs: pendingMs };
      if (input) settled.set(key, input);
      return undefined;
    } catch (error) {
      lateUntilMs.set(key, context.clock.monotonicMs() + lateMs);
      if (error instanceof CloudError)
        tell(service, 'Warning', 'SyncLoadBalancerFailed', `Error syncing load balancer: ${error.message}`);
      throw error;
    }
  }

  async function release(key: string, service: Service | undefined): Promise<void> {
    if (!holdsServices) return balancers.release(key, service);
    if (!service) return;
    tell(service, 'Normal', 'DeletingLoadBalancer', 'Deleting load balancer');
    settled.delete(key);
    await balancers.release(key, service);
    served.delete(key);
    tell(service, 'Normal', 'DeletedLoadBalancer', 'Deleted load balancer');
  }

  function leftMs(key: string): number {
    return Math.max(allLateUntilMs, lateUntilMs.get(key) ?? 0) - context.clock.monotonicMs();
  }

  async function hold(service: Service, isHeldNow: boolean): Promise<void> {
    const { uid, resourceVersion, finalizers = [] } = service.metadata!;
    const others = finalizers.filter((one) => one !== cleanupFinalizer);
    const metadata = { uid, resourceVersion, finalizers: isHeldNow ? [...others, cleanupFinalizer] : others };
    await loop.patch(service, { metadata });
  }

  /** Writes the load balancer's annotations and addresses, and returns the updated Service. */
  async function write(service: Service, balancer: LoadBalancer): Promise<Service> {
    const { annotations, ingress } = changesOf(service, balancer);
    let written: Service | undefined;
    if (annotations) {
      written = await loop.patch(service, { metadata: { annotations } });
      const holder = annotations[holderAnnotation];
      if (holder)
        tell(service, 'Normal', 'Announced', `The Service's addresses are announced by ${holder} (${provider.name})`);
    }
    if (!ingress) return written ?? service;
    const status = { loadBalancer: { ingress: ingress.length > 0 ? ingress : null } };
    written = await loop.patch(service, { status }, 'status');
    const where = ingress.map(({ ip, hostname }) => ip ?? hostname).join(', ');
    if (ingress.length > 0) tell(service, 'Normal', 'EnsuredLoadBalancer', `Ensured load balancer: ${where}`);
    return written ?? service;
  }

  function tell(service: Service, type: 'Normal' | 'Warning', reason: string, message: string): void {
    loop.recorder.record(service, type, reason, message);
  }
}

/** Returns the node fields that matter to an external load balancer. Readiness is not among them. */
function lastingPart(node: Node) {
  return takesTraffic(node) && [node.metadata?.name, node.spec?.providerID, node.status?.addresses];
}

/** Returns the node fields that matter when a single node announces the address. */
function passingPart({ metadata, spec, status }: Node) {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready')?.status;
  return { ready, labels: metadata?.labels, taints: spec?.taints, deleting: metadata?.deletionTimestamp };
}

function inputOf({ metadata, spec }: Service) {
  const { uid, annotations } = metadata!;
  return { uid, annotations, spec };
}
