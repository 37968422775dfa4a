/**
 * Where a pod can have the devices that its ResourceClaims ask for (dynamic resource allocation). A claim gets them
 * with the first pod that uses it; the pod is bound when its claims name it.
 */
import type { ResourceClaim } from '../../../api/generated/types/resource-v1.ts';
import { consumersOf, isPodConsumer, isProtected } from '../../../api/meta/device-claims.ts';
import type { ClusterView } from '../../cluster/cluster.ts';
import { definePlugin, finalRefusal, type Plugin, type Refusal, scaleToBest } from '../../framework/plugin.ts';
import type { NodeInfo, PodInfo } from '../../types.ts';
import { type Allocated, allocate } from './allocate.ts';
import { type ClaimClient, deallocate } from './claim-writes.ts';
import type { DeviceView } from './device-view.ts';
import { AllocationError, defaultDeadEnds, Effort, maxDeadEnds } from './effort.ts';
import type { KnownDevices } from './known-devices.ts';
import { isAvailableOn, notMade, type PodClaims, readClaims } from './pod-claims.ts';
import { Selectors } from './selectors.ts';

export interface DynamicResourcesOptions {
  /** Absent: nobody looks at claims. */
  readonly devices?: DeviceView | undefined;
  /** Who gives devices to claims. Absent: nobody does. */
  readonly deviceBinder?: DeviceBinder | undefined;
  /** See `effort.ts`. 0: as long as may be. */
  readonly filterTimeoutMs?: number | undefined;
}

export interface DeviceBinder {
  readonly known: KnownDevices;
  readonly client: ClaimClient;
  /** That very pod waits for this scheduler, and is on its way to no node. */
  isUnplaced(key: string, uid: string): boolean;
  /** Of a write that nobody waits for. */
  failed(error: unknown): void;
}

interface Attempt extends PodClaims {
  readonly effort: Effort;
  /** By node. */
  readonly found: Map<NodeInfo, Allocated | Refusal>;
  /** By reason: nodes that are refused for the same share one. */
  readonly refusals: Map<string, Refusal>;
}

const elsewhere = finalRefusal('resourceclaim not available on the node');
const tooFew = finalRefusal('cannot allocate all claims');

export function dynamicResources(options: DynamicResourcesOptions): Plugin {
  const { devices, deviceBinder: binder, filterTimeoutMs = defaultDeadEnds } = options;
  const deadEnds = Math.min(filterTimeoutMs || maxDeadEnds, maxDeadEnds);
  const selectors = new Selectors();
  /** Of pods on their way to a node. */
  const reserved = new Map<string, readonly ResourceClaim[] | 'gone'>();
  /** What the last search has found out. Scores and the reservation follow it at once. */
  let last: { readonly pod: PodInfo; readonly attempt: Attempt } | undefined;
  let namespaceLabels: ClusterView['namespaceLabels'] = () => undefined;
  const isConcerned = ({ shape }: PodInfo) => devices !== undefined && shape.deviceClaims.length > 0;

  function begin(pod: PodInfo): Attempt | string {
    const claims = readClaims(pod, devices!, namespaceLabels(pod.namespace));
    if (typeof claims === 'string') return claims;
    return { ...claims, effort: new Effort(deadEnds), found: new Map(), refusals: new Map() };
  }

  function search({ allocated, waiting, effort, refusals }: Attempt, node: NodeInfo): Allocated | Refusal {
    if (!allocated.every((claim) => isAvailableOn(claim, node))) return elsewhere;
    const view = devices!;
    const deviceClass = (name: string) => view.deviceClass(name)!;
    try {
      const stock = { ...view.on(node), deviceClass, isTaken: (id: string) => view.isTaken(id), selectors };
      return allocate(waiting, stock, effort) ?? tooFew;
    } catch (error) {
      if (!(error instanceof AllocationError)) throw error;
      refusals.set(error.message, refusals.get(error.message) ?? finalRefusal(error.message));
      return refusals.get(error.message)!;
    }
  }

  function on(attempt: Attempt, node: NodeInfo): Allocated | Refusal {
    const found = attempt.found.get(node) ?? search(attempt, node);
    attempt.found.set(node, found);
    return found;
  }

  function withdraw(pod: PodInfo): void {
    const claims = reserved.get(pod.uid);
    reserved.delete(pod.uid);
    if (claims && claims !== 'gone') for (const claim of claims) binder?.known.withdraw(claim, pod);
  }

  return definePlugin<Attempt, Attempt>({
    name: 'DynamicResources',
    preEnqueue(pod) {
      const missing = isConcerned(pod) && pod.shape.deviceClaims.find(({ name }) => name === undefined);
      return missing ? notMade(missing.localName) : undefined;
    },
    preFilter(pod, cluster) {
      if (!isConcerned(pod)) return 'skip';
      namespaceLabels = cluster.namespaceLabels;
      const attempt = begin(pod);
      if (typeof attempt === 'string') return { refusal: finalRefusal(attempt) };
      last = { pod, attempt };
      return { state: attempt };
    },
    filter(_pod, node, attempt) {
      const found = on(attempt, node);
      return 'reasons' in found ? found : undefined;
    },
    /** Devices that keep the pod from other nodes, and that no pod uses yet, are given back: others may do. */
    postFilter(pod, { cluster }) {
      const attempt = binder && isConcerned(pod) ? begin(pod) : '';
      if (!binder || typeof attempt === 'string') return undefined;
      const isUnused = (claim: ResourceClaim) =>
        consumersOf(claim).every(
          (one) => isPodConsumer(one) && binder.isUnplaced(`${pod.namespace}/${one.name}`, one.uid),
        );
      for (const claim of attempt.allocated) {
        if (!isProtected(claim) || binder.known.isPromised(claim) || !isUnused(claim)) continue;
        if (!cluster.nodes.every((node) => isAvailableOn(claim, node)))
          deallocate(binder.client, claim).catch(binder.failed);
      }
      return undefined;
    },
    preScore: (pod) => (last?.pod === pod && last.attempt.waiting.some(hasAlternatives) ? last.attempt : undefined),
    score(_pod, node, attempt) {
      const found = on(attempt, node);
      return 'preference' in found ? found.preference : 0;
    },
    normalize: scaleToBest,
    reserve(pod, node) {
      if (!isConcerned(pod) || !binder) return;
      const attempt = begin(pod);
      const found = typeof attempt === 'string' ? undefined : on(attempt, node);
      if (typeof attempt === 'string' || !found || 'reasons' in found) {
        reserved.set(pod.uid, 'gone');
        return;
      }
      const { allocated, waiting } = attempt;
      reserved.set(pod.uid, [...allocated, ...waiting]);
      for (const claim of allocated) binder.known.promise(claim, claim.status!.allocation!, pod);
      for (const [index, claim] of waiting.entries()) binder.known.promise(claim, found.allocations[index]!, pod);
    },
    unreserve: withdraw,
    preBindPreFlight: ({ pod }) => reserved.has(pod.uid),
    async preBind({ pod }) {
      const claims = reserved.get(pod.uid);
      if (!claims || !binder) return;
      if (claims === 'gone') throw new Error('another pod has got its devices');
      await Promise.all(claims.map((claim) => binder.known.keep(claim, binder.client)));
      withdraw(pod);
    },
    curedBy: ['devices-changed', 'node-changed', 'namespace-changed'],
    mayCure: (event, pod) =>
      event.type !== 'devices-changed' ||
      event.claim === undefined ||
      pod.shape.deviceClaims.some(({ name }) => `${pod.namespace}/${name}` === event.claim),
  });
}

function hasAlternatives({ spec }: ResourceClaim): boolean {
  return (spec.devices?.requests ?? []).some(({ exactly }) => !exactly);
}
