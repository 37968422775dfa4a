/**
 * Two controllers for ResourceClaims. One creates the claims that pods request through templates. The other updates a
 * claim's reservations, deallocates its devices when its last pod is done, and deletes a generated claim whose pod is
 * done.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { ResourceClaim, ResourceClaimTemplate } from '../../api/generated/types/resource-v1.ts';
import {
  allocationFinalizer,
  claimNamesOf,
  consumersOf,
  deviceClaimsOf,
  isPodConsumer,
} from '../../api/meta/device-claims.ts';
import { resources } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { controllerOf, isDeleting } from '../shared/owners.ts';
import { isDone, planClaim, planPod } from './plan.ts';

const workers = 16;
const component = 'resource_claim';

const none: readonly string[] = [];

/** Returns the keys of the pod's claims or of its claim templates. */
function named(pod: Pod, what: 'name' | 'template'): readonly string[] {
  const names = what === 'name' ? claimNamesOf(pod) : templatesOf(pod);
  return names.length === 0 ? none : names.map((name) => `${pod.metadata?.namespace}/${name}`);
}

function templatesOf(pod: Pod): readonly string[] {
  const uses = deviceClaimsOf(pod);
  return uses.length === 0 ? none : uses.flatMap(({ template }) => template ?? []);
}

export function claimTemplateController(context: ControllerContext): Runnable {
  const loop = new ControlLoop<Pod>(context, { resource: resources.pods, kind: 'Pod', component });
  const claims = loop.owns<ResourceClaim>(resources.resourceClaims);
  const concerns = (pod: Pod) => named(pod, 'template').length > 0 && !isDeleting(pod) && !isDone(pod);
  // A new template requeues the pods that name it. This scan rarely finds any, because a template usually exists before
  // its pods.
  const templates = loop.watches<ResourceClaimTemplate>(resources.resourceClaimTemplates, ({ object, old, isGone }) =>
    old || isGone
      ? []
      : loop.objects
          .byNamespace(object.metadata?.namespace ?? '')
          .filter((pod) => named(pod, 'template').includes(keyOf(object))),
  );
  const warn = (pod: Pod, message: string) =>
    loop.recorder.record(pod, 'Warning', 'FailedResourceClaimCreation', message);

  async function reconcile(pod: Pod): Promise<undefined> {
    if (!concerns(pod)) return;
    const { namespace, uid } = pod.metadata!;
    const { create, statuses, problems } = planPod(pod, claims.of(pod), (name) =>
      templates.get(`${namespace}/${name}`),
    );
    for (const problem of problems) warn(pod, problem);
    if (statuses) await loop.patch(pod, { metadata: { uid }, status: { resourceClaimStatuses: statuses } }, 'status');
    for (const claim of create) {
      await claims.create(pod, claim).catch((error: Error) => {
        warn(pod, `create ResourceClaim: ${error.message}`);
        throw error;
      });
    }
  }
  return loop.runs(workers, reconcile, { concerns });
}

export function resourceClaimController(context: ControllerContext): Runnable {
  const { client } = context;
  const loop = new ControlLoop<ResourceClaim>(context, {
    resource: resources.resourceClaims,
    kind: 'ResourceClaim',
    component,
  });
  const pods = loop.watches<Pod>(resources.pods, ({ object }) => named(object, 'name'));
  pods.addIndexer('device-claim', (pod) => named(pod, 'name'));

  /**
   * Returns the pods that name, own or have reserved the claim. A reserving pod that is not cached is read from the API
   * server: it may merely be new, and its devices must not be given to another pod.
   */
  async function podsOf(claim: ResourceClaim): Promise<Pod[]> {
    const { namespace } = claim.metadata!;
    const owner = controllerOf(claim);
    const ownerPod = owner?.kind === 'Pod' ? pods.get(`${namespace}/${owner.name}`) : undefined;
    const known = [...new Set([...pods.byIndex('device-claim', keyOf(claim)), ...(ownerPod ? [ownerPod] : [])])];
    const uids = new Set(known.map(({ metadata }) => metadata?.uid));
    const unknown = consumersOf(claim).filter((consumer) => isPodConsumer(consumer) && !uids.has(consumer.uid));
    const read = await Promise.all(
      unknown.map(({ name }) => gone(client.get<Pod>(resources.pods, { namespace, name }))),
    );
    return [...known, ...read.filter((pod, index): pod is Pod => pod?.metadata?.uid === unknown[index]!.uid)];
  }

  return loop.runs(workers, async (known) => {
    const plan = planClaim(known, await podsOf(known));
    let claim: ResourceClaim | undefined = known;
    if (plan.status)
      claim = await gone(client.update(resources.resourceClaims, { ...known, status: plan.status }, 'status'));
    if (claim && plan.unprotect) {
      const { resourceVersion, finalizers = [] } = claim.metadata!;
      await loop.patch(claim, {
        metadata: { resourceVersion, finalizers: finalizers.filter((one) => one !== allocationFinalizer) },
      });
    }
    if (claim && plan.delete) {
      const { namespace, name = '', uid } = claim.metadata!;
      await gone(client.delete(resources.resourceClaims, { namespace, name }, { preconditions: { uid } }));
    }
    return undefined;
  });
}
