/**
 * Keeps the status of ResourceQuotas: what is used, of what is allowed. Writes that use more have charged the quota themselves, in their own transaction; this
 * finds out what was given back. A quota is read before its objects are listed, and written only if it is still the same then: so nothing that was
 * charged in between can get lost.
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
import { customResourceDefinitions } from '../shared/custom-resources.ts';
import type { DeletableResource } from '../shared/deletable-resource.ts';
import { isFinished } from '../shared/pods.ts';
import { customResources, measuredResources, planStatus, sameStatus } from './plan.ts';

const workers = 4;
const quotas = { group: '', version: 'v1', resource: 'resourcequotas' } as const;
/** Quotas are calculated anew from time to time whatever happens. */
const resyncMs = 5 * 60_000;
/** Deletions come in bunches. */
const settleMs = 50;
/** What was made has been charged already; this only finds what was made before its quota was known. */
const lateMs = 5_000;
/** Custom resources are not followed, but looked at this often where a quota counts them. */
const customMs = 10_000;

/** `resources`: whatever can be in a namespace and is watched anyway. */
export function resourceQuotaController(context: ControllerContext, all: readonly DeletableResource[]): Runnable {
  const { client, informers } = context;
  const resources = all.filter(({ namespaced }) => namespaced);
  const loop = new ControlLoop<ResourceQuota>(context, { resource: quotas, kind: 'ResourceQuota' });
  const definitions = loop.watches<CustomResourceDefinition & TypedObject>(
    customResourceDefinitions,
    ({ object, isGone }) =>
      isGone ? [] : loop.objects.list().filter((quota) => customResources(quota, [object]).length > 0),
  );
  // A class gives its devices the name of an extended resource. Older API servers have no classes.
  const classKind = all.find(({ group, resource }) => group === 'resource.k8s.io' && resource === 'deviceclasses');
  const classes = classKind && loop.watches<DeviceClass>(classKind, () => loop.objects.list());
  loop.objects.addHandler({
    update: (quota, old) => {
      if (!isDeepStrictEqual(quota.spec, old.spec)) loop.wake([quota]);
      if (!isDeepStrictEqual(quota.status?.hard, old.status?.hard)) loop.wake([quota], lateMs);
    },
  });
  // Its own status is what changes most: that needs no pass.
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
      // As a list: in a stock cluster its account may not get one.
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
      // Something was charged meanwhile: measure again.
      if (isReason(error, 'Conflict')) return { requeueAfterMs: settleMs };
      throw error;
    }
  }
}
