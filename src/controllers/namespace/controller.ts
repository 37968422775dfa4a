/**
 * Deletes the contents of a terminating namespace and then finalizes it. Emptiness is checked with the API server,
 * never with a cache. Nothing can be created in a terminating namespace, so an empty one stays empty.
 */

import type { Namespace, NamespaceCondition } from '../../api/generated/types/core-v1.ts';
import { qualifiedResource } from '../../api/status.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import type { ReconcileResult } from '../../client/work-queue.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { awaitCaches, confirm } from '../runtime/evidence.ts';
import { gone } from '../runtime/gone.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { type CustomResources, customResourceDefinitions } from '../shared/custom-resources.ts';
import type { DeletableResource } from '../shared/deletable-resource.ts';
import { isDeleting } from '../shared/owners.ts';
import { planNamespace, type Remaining } from './plan.ts';

const workers = 8;
/**
 * Deletions of watched objects requeue the namespace immediately. This interval is the fallback, and covers unwatched
 * resources.
 */
const retryMs = 30_000;
/**
 * The maximum number of objects read per resource. It caps the counts of remaining objects and finalizers in the
 * conditions.
 */
const sampleSize = 100;

export interface NamespaceControllerOptions {
  /** All built-in namespaced resources. */
  readonly contents: readonly DeletableResource[];
  /** The subset of `contents` that is already watched. Their deletions requeue the namespace. */
  readonly watched: readonly DeletableResource[];
  /** Custom resources, which are deleted in addition to `contents`. */
  readonly custom?: CustomResources | undefined;
}

type Found = Remaining & { readonly resource: DeletableResource };

function isPods({ group, resource }: DeletableResource): boolean {
  return group === '' && resource === resources.pods.resource;
}

export function namespaceController(context: ControllerContext, options: NamespaceControllerOptions): Runnable {
  const { client } = context;
  const loop = new ControlLoop<Namespace>(context, { resource: resources.namespaces, kind: 'Namespace' });
  /** UIDs of finalized namespaces by name, kept until the cache shows their removal. */
  const finalized = new Map<string, string>();
  // Watch the CustomResourceDefinitions, because all custom resources must be known before a namespace is declared
  // empty.
  const definitions = loop.watches(customResourceDefinitions);
  for (const resource of options.watched)
    context.informers.of<TypedObject>(resource).addHandler({
      delete: ({ metadata }) => {
        const namespace = loop.objects.get(metadata?.namespace ?? '');
        if (namespace && isDeleting(namespace)) loop.wake([namespace]);
      },
    });
  const bury = async (name: string) => void finalized.delete(name);
  return loop.runs(workers, reconcile, { concerns: isDeleting, bury });

  async function reconcile(namespace: Namespace): Promise<ReconcileResult | undefined> {
    if (!isDeleting(namespace) || (namespace.spec?.finalizers ?? []).length === 0) return undefined;
    const { name = '', uid = '' } = namespace.metadata!;
    if (finalized.get(name) === uid) return undefined;
    const failures: string[] = [];
    await awaitCaches([definitions], namespace).catch((error: Error) => failures.push(error.message));
    // Delete pods first, so that the objects they use remain until they are gone (Kubernetes, "Ordered namespace
    // deletion").
    const pods = await findIn(name, options.contents.filter(isPods));
    const found = pods.length > 0 ? pods : await findIn(name, contents(), failures);
    // Confirm that the namespace still exists. Its finalizer may have been removed by hand, and the contents may belong
    // to a new namespace of that name.
    if (found.length > 0 && !(await confirm(client, resources.namespaces, namespace, isDeleting))) return undefined;
    await Promise.all(
      found.map(({ resource }) =>
        client
          .deleteCollection(resource, { namespace: name, propagationPolicy: 'Background' })
          .catch((error: unknown) => failures.push(`${qualifiedResource(resource)}: ${(error as Error).message}`)),
      ),
    );
    const left = found.map(({ resource }) => resource);
    const remaining = left.length > 0 ? await findIn(name, left, failures) : [];
    const goesOn = pods.length > 0 && remaining.length === 0;
    if (goesOn && failures.length === 0) return reconcile(namespace);
    const plan = planNamespace({ namespace, remaining, failures, nowMs: loop.nowMs });
    if (plan.finalized) {
      await gone(finalize(namespace, plan.finalized, plan.conditions));
      finalized.set(name, uid);
    } else if (plan.conditions) await loop.writeStatus(namespace, { ...namespace.status, conditions: plan.conditions });
    if (failures.length > 0) throw new Error(`cannot finish deleting namespace "${name}": ${failures.join(', ')}`);
    return plan.finalized ? undefined : { requeueAfterMs: retryMs };
  }

  /**
   * Removes the `kubernetes` finalizer. If another finalizer keeps the namespace, writes the conditions first, because
   * no later reconcile updates them.
   */
  async function finalize(
    current: Namespace,
    next: Namespace,
    conditions: NamespaceCondition[] | undefined,
  ): Promise<Namespace> {
    const { spec, status } = next;
    let { metadata } = next;
    if (conditions && (spec?.finalizers?.length || metadata?.finalizers?.length)) {
      // The stock Kubernetes role for this controller allows updating the status, but not patching it.
      const reported = { ...current, status: { ...current.status, conditions } };
      ({ metadata } = await client.update<Namespace>(resources.namespaces, reported, 'status'));
    }
    const body = { ...next, metadata, status: conditions ? { ...status, conditions } : status };
    return client.update<Namespace>(resources.namespaces, body, 'finalize');
  }

  function contents(): DeletableResource[] {
    const custom = options.custom?.list() ?? [];
    return [...options.contents, ...custom.filter(({ namespaced }) => namespaced)];
  }

  /**
   * Returns the resources that have objects in the namespace. If `failures` is given, list errors are appended to it
   * instead of thrown.
   */
  async function findIn(namespace: string, some: readonly DeletableResource[], failures?: string[]): Promise<Found[]> {
    const results = await Promise.allSettled(some.map((resource) => count(namespace, resource)));
    return results.flatMap((result, index) => {
      if (result.status === 'fulfilled') return result.value.count > 0 ? [result.value] : [];
      if (!failures) throw result.reason;
      failures.push(`${qualifiedResource(some[index]!)}: ${(result.reason as Error).message}`);
      return [];
    });
  }

  async function count(namespace: string, resource: DeletableResource): Promise<Found> {
    const { items, continue: next } = await client.list(resource, { namespace, limit: sampleSize });
    const finalizers = new Map<string, number>();
    for (const { metadata } of items)
      for (const finalizer of metadata?.finalizers ?? [])
        finalizers.set(finalizer, (finalizers.get(finalizer) ?? 0) + 1);
    return { resource, count: items.length, hasMore: Boolean(next), finalizers };
  }
}

/** @deprecated Use {@link namespaceController}. */
export class NamespaceController extends ReleasedController {
  constructor(context: ReleasedContext, options: NamespaceControllerOptions) {
    super(context, (its) => namespaceController(its, options));
  }
}
