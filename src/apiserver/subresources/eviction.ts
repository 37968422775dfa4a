/**
 * POST to `pods/NAME/eviction`: a deletion that a disruption budget may reject. If a budget must be charged, that
 * happens first, with a compare-and-swap. A separate write then sets the pod's disruption condition and deletes it. If
 * the eviction fails in between, the disruption controller eventually refunds the budget.
 */

import type { Pod, PodCondition } from '../../api/generated/types/core-v1.ts';
import type { Eviction, PodDisruptionBudget } from '../../api/generated/types/policy-v1.ts';
import { ApiError, isReason } from '../../api/status.ts';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { admissionRequest } from '../admission/request.ts';
import type { Body, WriteRequestOptions } from '../body.ts';
import { changeObject } from '../change-object.ts';
import type { ApiCore } from '../core.ts';
import { decodeObject } from '../decode-object.ts';
import { checkPreconditions, planDeletion } from '../deletion.ts';
import { notFound } from '../errors.ts';
import { dryRunOf } from '../http/query-options.ts';
import { collectionRange, objectKey } from '../keys.ts';
import { timestamp } from '../object-meta.ts';
import { decodeFresh, decodeShared, recordOf } from '../object-record.ts';
import { linearizableTimeoutMs } from '../resource-version.ts';
import { withStoreErrors } from '../store-errors.ts';
import { authorize, type NamedTarget, resolve } from '../target.ts';
import type { RequestContext } from '../types.ts';
import { tellDisruption } from './disruption.ts';
import { judgeEviction, spend, stillProcessed } from './disruption-budget.ts';

const evictionKind = {
  group: 'policy',
  version: 'v1',
  kind: 'Eviction',
  schema: 'io.k8s.api.policy.v1.Eviction',
} as const;

export async function evictPod(
  core: ApiCore,
  context: RequestContext,
  target: NamedTarget,
  body: Body,
  options: WriteRequestOptions = {},
): Promise<void> {
  const definition = resolve(core, target, 'create');
  await authorize(core, context, target, 'create');
  const eviction = decodeObject(core, evictionKind, body, context) as KubernetesObject & Eviction;
  if (eviction.metadata?.name && eviction.metadata.name !== target.name) {
    throw new ApiError('BadRequest', 'name in URL does not match name in Eviction object');
  }
  const { deleteOptions = {} } = eviction;
  const dryRun = dryRunOf(deleteOptions.dryRun) || options.dryRun === true;
  const { namespace, name, subresource } = target;
  const request = admissionRequest(context, {
    operation: 'CREATE',
    definition,
    subresource,
    namespace,
    name,
    dryRun,
    object: eviction,
    kind: evictionKind,
    options,
  });
  await core.admission.mutate(request);
  await core.admission.validate(request);
  // The decision must not use a stale budget or pod.
  await withStoreErrors(() => core.store.linearizable({ signal: context.signal, timeoutMs: linearizableTimeoutMs }));
  const item = core.store.get(objectKey(definition, namespace, name));
  if (!item) throw notFound(definition, name);
  const pod = decodeShared(recordOf(item)) as Pod;
  const budgets = core.store.range(collectionRange(resources.podDisruptionBudgets, namespace)).items;
  const verdict = judgeEviction(
    pod,
    budgets.map((budget) => decodeShared(recordOf(budget)) as PodDisruptionBudget),
  );
  const nowMs = core.clock.nowMs();
  if (verdict.type === 'charge') {
    const change = (budget: PodDisruptionBudget) => spend(budget, name, timestamp(nowMs));
    await chargeBudget(core, context, namespace, verdict.budget.metadata?.name ?? '', dryRun, change);
  }
  const { preconditions } = deleteOptions;
  const unchanged = verdict.type === 'unready' && !preconditions?.resourceVersion;
  const resourceVersion = unchanged ? pod.metadata?.resourceVersion : preconditions?.resourceVersion;
  try {
    await changeObject(core, context, {
      definition,
      namespace,
      name,
      dryRun,
      change(current) {
        checkPreconditions(definition, decodeShared(current), { ...preconditions, resourceVersion });
        const object = decodeFresh(current);
        const step = planDeletion(definition, object, deleteOptions, nowMs);
        tellDisruption(object as Pod, evicted(timestamp(nowMs)));
        return { type: step === 'remove' ? 'delete' : 'put', object };
      },
    });
  } catch (error) {
    // The pod may have become ready meanwhile, so the client must retry.
    if (unchanged && isReason(error, 'Conflict')) throw stillProcessed(verdict.budget.metadata?.name ?? '');
    throw error;
  }
}

async function chargeBudget(
  core: ApiCore,
  context: RequestContext,
  namespace: string | undefined,
  name: string,
  dryRun: boolean,
  change: (budget: PodDisruptionBudget) => PodDisruptionBudget,
): Promise<void> {
  await changeObject(core, context, {
    definition: resolve(core, { resource: resources.podDisruptionBudgets, namespace, name }, 'update'),
    namespace,
    name,
    dryRun,
    change: (current) => ({
      type: 'put',
      object: change(decodeFresh(current) as PodDisruptionBudget) as KubernetesObject,
    }),
  });
}

const evicted = (now: string): PodCondition => ({
  type: 'DisruptionTarget',
  status: 'True',
  reason: 'EvictionByEvictionAPI',
  message: 'Eviction API: evicting',
  lastTransitionTime: now,
});
