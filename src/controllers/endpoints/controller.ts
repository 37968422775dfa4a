/**
 * Keeps the Endpoints and EndpointSlices of every Service with a selector, except ExternalName Services, in sync with
 * its pods.
 */

import { canonicalJson } from '../../api/canonical-json.ts';
import type { Endpoints, Node, Pod, Service } from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { sameLabels } from '../../api/meta/same-labels.ts';
import { type GroupVersionResource, resources } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { type Change, ControlLoop, type Runnable, type Woken } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { isNamespaceTerminating } from '../shared/errors.ts';
import { indexByLabels, labelKeys } from '../shared/label-index.ts';
import { controllerReference, isDeleting } from '../shared/owners.ts';
import { planEndpoints, triggerTimeAnnotation } from './plan.ts';
import { SliceWriter } from './slice-writer.ts';
import { managedByLabel, planSlices, type SliceOwner } from './slices.ts';
import { capacityOf, wantsZoneHints, zoneOf, zoneShares } from './zone-hints.ts';

const endpointsResource: GroupVersionResource = { group: '', version: 'v1', resource: 'endpoints' };
const managedBy = 'endpointslice-controller.k8s.io';
const workers = 16;

export function endpointsController(context: ControllerContext): Runnable {
  const { client } = context;
  const ofEndpoints = context.clientOf('endpoint-controller');
  const loop = new ControlLoop<Service>(context, { resource: resources.services, kind: 'Service' });
  // Index each Service by one label of its selector. That suffices, because a selected pod has every label of the
  // selector.
  loop.objects.addIndexer('selector', (service) => labelKeys(service, service.spec?.selector ?? {}).slice(0, 1));
  const servicesOf = (pod: Pod) =>
    labelKeys(pod)
      .flatMap((key) => loop.objects.byIndex('selector', key))
      .filter((service) => isSelected(service, pod));
  const pods = loop.watches<Pod>(resources.pods, ({ object, old }) =>
    old && !sameLabels(object.metadata?.labels, old.metadata?.labels)
      ? [...servicesOf(old), ...servicesOf(object)]
      : servicesOf(object),
  );
  const candidatesOf = indexByLabels(pods);
  const endpoints = loop.watches<Endpoints>(endpointsResource, ({ object, old, isGone }) =>
    old || isGone ? [keyOf(object)] : [],
  );
  const slices = loop.owns<EndpointSlice>(resources.endpointSlices);
  const nodes = loop.watches<Node>(resources.nodes, nodeChanged);
  const writer = new SliceWriter(client, slices.informer);
  loop.awaits(writer);

  return loop.runs(workers, reconcile, { bury: deleteEndpoints });

  function nodeChanged({ object: node, old }: Change<Node>): Woken {
    const moved = old && zoneOf(node) !== zoneOf(old);
    const onNode = moved ? pods.list().filter(({ spec }) => spec?.nodeName === node.metadata?.name) : [];
    // A capacity change alters the zones' CPU shares, and with them the zone hints.
    const isSame = old && canonicalJson(capacityOf(node) ?? null) === canonicalJson(capacityOf(old) ?? null);
    return [...onNode.flatMap(servicesOf), ...(isSame ? [] : loop.objects.list().filter(wantsZoneHints))];
  }

  async function reconcile(service: Service): Promise<undefined> {
    if (isDeleting(service) || !hasSelector(service)) return;
    const key = keyOf(service);
    const selected = candidatesOf(service, service.spec?.selector).filter((pod) => isSelected(service, pod));
    const shares = wantsZoneHints(service) ? zoneShares(nodes.list()) : undefined;
    const plan = planEndpoints(service, selected, (node) => zoneOf(nodes.get(node)), shares);
    const present = slices.of(service).filter(({ metadata }) => metadata?.labels?.[managedByLabel] === managedBy);
    const results = await Promise.allSettled([
      writeEndpoints(endpoints.get(key), plan.endpoints),
      writer.write(key, planSlices(present, plan.groups, ownerOf(service, plan.triggerTime))),
    ]);
    for (const result of results)
      if (result.status === 'rejected' && !isNamespaceTerminating(result.reason)) throw result.reason;
  }

  async function writeEndpoints(present: Endpoints | undefined, wanted: Endpoints): Promise<void> {
    if (!present) {
      await ofEndpoints.create(endpointsResource, wanted);
      return;
    }
    const content = ({ subsets, metadata }: Endpoints) =>
      canonicalJson({
        subsets: subsets ?? [],
        labels: metadata?.labels ?? {},
        annotations: metadata?.annotations ?? {},
      });
    if (content(present) === content(wanted)) return;
    const { subsets: _, ...rest } = present;
    const { annotations: _gone, ...kept } = present.metadata ?? {};
    const { labels, annotations } = wanted.metadata ?? {};
    const metadata = { ...kept, labels, ...(annotations && { annotations }) };
    await ofEndpoints.update(endpointsResource, {
      ...rest,
      metadata,
      ...(wanted.subsets && { subsets: wanted.subsets }),
    });
  }

  /**
   * Endpoints have no owner reference, so this controller deletes the ones it manages when their Service is deleted.
   */
  async function deleteEndpoints(key: string): Promise<void> {
    const present = endpoints.get(key);
    if (present?.metadata?.labels?.['endpoints.kubernetes.io/managed-by'] !== 'endpoint-controller') return;
    const { namespace, name, uid } = present.metadata;
    await gone(ofEndpoints.delete(endpointsResource, { namespace, name: name! }, { preconditions: { uid } }));
  }
}

function hasSelector(service: Service): boolean {
  return service.spec?.type !== 'ExternalName' && Object.keys(service.spec?.selector ?? {}).length > 0;
}

function isSelected(service: Service, pod: Pod): boolean {
  if (!hasSelector(service)) return false;
  const labels = pod.metadata?.labels ?? {};
  return Object.entries(service.spec!.selector!).every(([key, value]) => labels[key] === value);
}

function ownerOf(service: Service, triggerTime: string | undefined): SliceOwner {
  const { namespace = '', name = '', labels = {} } = service.metadata ?? {};
  const headless = service.spec?.clusterIP === 'None' ? { 'service.kubernetes.io/headless': '' } : {};
  return {
    namespace,
    name,
    labels: { ...labels, ...headless, [managedByLabel]: managedBy },
    ...(triggerTime && { annotations: { [triggerTimeAnnotation]: triggerTime } }),
    reference: controllerReference(service, 'v1', 'Service'),
    emptyFamily: service.spec?.ipFamilies?.[0] === 'IPv6' ? 'IPv6' : 'IPv4',
  };
}

/** @deprecated Use {@link endpointsController}. */
export class EndpointsController extends ReleasedController {
  constructor(context: ReleasedContext) {
    super(context, endpointsController);
  }
}
