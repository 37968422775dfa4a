/**
 * Maintains the usage in the status of ResourceQuotas. A write that increases usage charges the quota in its own
 * transaction; this controller detects released usage. It reads a quota before listing the objects and writes it only
 * if it is unchanged, so a concurrent charge is never lost.
 */

import { isDeepStrictEqual } from 'node:util';
import type { CustomResourceDefinition } from '../../api/generated/types/apiextensions-v1.ts';
import type { Pod, ResourceQuota } from '../../api/generated/types/core-v1.ts';
import type { DeviceClass } from '../../api/generated/types/resource-v1.ts';
import { evaluatorFor } from '../../api/quota/evaluator.ts';
import { isReason } from '../../api/status.ts';
import type { KubernetesObject, TypedObject } from '../../api/types.ts';
import type { ReconcileResult } from '../../client/work-queue.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { customResourceDefinitions } from '../shared/custom-resources.ts';
import type { DeletableResource } from '../shared/deletable-resource.ts';
import { isFinished } from '../shared/pods.ts';
import { customResources, measuredResources, planStatus, sameStatus } from './plan.ts';

const workers = 4;
const quotas = { group: '', version: 'v1', resource: 'resourcequotas' } as const;
/** The interval of the unconditional recalculation. */
const resyncMs = 5 * 60_000;
/** A short delay that batches bursts of deletions. */
const settleMs = 50;
/**
 * The usual delay before usage is recalculated after an object is created or updated; a pod that finishes triggers it
 * at once. It can be long, because such writes are already charged, unless they happened before the quota was known.
 */
const lateMs = 5_000;
/** The polling interval for quotas that count custom resources, which are not watched here. */
const customMs = 10_000;

/** `all` lists the resources that are already watched. Only the namespaced ones are measured. */
export function resourceQuotaController(context: ControllerContext, all: readonly DeletableResource[]): Runnable {
  const { client, informers } = context;
  const resources = all.filter(({ namespaced }) => namespaced);
  const loop = new ControlLoop<ResourceQuota>(context, { resource: quotas, kind: 'ResourceQuota' });
  const definitions = loop.watches<CustomResourceDefinition & TypedObject>(
    customResourceDefinitions,
    ({ object, isGone }) =>
      isGone ? [] : loop.objects.list().filter((quota) => customResources(quota, [object]).length > 0),
  );
  // A DeviceClass maps its devices to an extended resource name. Older API servers have no DeviceClasses.
  const classKind = all.find(({ group, resource }) => group === 'resource.k8s.io' && resource === 'deviceclasses');
  const classes = classKind && loop.watches<DeviceClass>(classKind, () => loop.objects.list());
  loop.objects.addHandler({
    update: (quota, old) => {
      if (!isDeepStrictEqual(quota.spec, old.spec)) loop.wake([quota]);
      if (!isDeepStrictEqual(quota.status?.hard, old.status?.hard)) loop.wake([quota], lateMs);
    },
  });
  // Every change enqueues a quota that has no status yet. Other quotas change mostly in their usage, and the handler
  // above enqueues them when their spec or limits change.
  return loop.runs(workers, reconcile, { concerns: ({ status }) => status?.hard === undefined, whenSynced: follow });

  function follow(): void {
    loop.wake(loop.objects.list());
    for (const resource of resources) {
      const { counts } = evaluatorFor(resource);
      const measures = ({ metadata }: TypedObject, delayMs: number) => {
        const counting = loop.objects
          .byNamespace(metadata?.namespace ?? '')
          .filter(({ spec }) => Object.keys(spec?.hard ?? {}).some(counts));
        loop.wake(counting, delayMs);
      };
      void informers.of(resource).attach({
        add: (object) => measures(object, lateMs),
        update: (object, old) => measures(object, isFinished(object as Pod) && !isFinished(old as Pod) ? 0 : lateMs),
        delete: (object) => measures(object, settleMs),
      });
    }
  }

  async function reconcile({ metadata }: ResourceQuota): Promise<ReconcileResult | undefined> {
    const { namespace, name = '' } = metadata!;
    try {
      // Use a list request, because this controller's stock service account is not allowed to get a single quota.
      const selection = { namespace, fieldSelector: `metadata.name=${name}` };
      const quota = (await client.list<ResourceQuota>(quotas, selection)).items[0];
      if (!quota) return undefined;
      const customs = customResources(quota, definitions.list());
      const measured = await Promise.all(
        [...measuredResources(quota, resources), ...customs].map(async (resource) => {
          const { items } = await client.list(resource, { namespace });
          return { resource, objects: items as KubernetesObject[] };
        }),
      );
      const status = planStatus(quota, measured, loop.nowMs, (className) => classes?.get(className));
      if (!sameStatus(quota.status, status)) await client.update(quotas, { ...quota, status }, 'status');
      return { requeueAfterMs: customs.length > 0 ? customMs : resyncMs };
    } catch (error) {
      // The quota changed meanwhile, for example because a write charged it, so measure again.
      if (isReason(error, 'Conflict')) return { requeueAfterMs: settleMs };
      throw error;
    }
  }
}

/** @deprecated Use {@link resourceQuotaController}. */
export class ResourceQuotaController extends ReleasedController {
  constructor(context: ReleasedContext, all: readonly DeletableResource[]) {
    super(context, (its) => resourceQuotaController(its, all));
  }
}
