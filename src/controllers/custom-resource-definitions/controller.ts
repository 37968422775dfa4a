/**
 * Accepts the names of CustomResourceDefinitions (first come, first served within a group) and establishes them.
 * Deletes the objects of a terminating definition before removing its finalizer.
 */

import { isEstablished } from '../../api/custom-resources/define.ts';
import type { CustomResourceDefinition } from '../../api/generated/types/apiextensions-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import type { ReconcileResult } from '../../client/work-queue.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { confirm } from '../runtime/evidence.ts';
import { gone } from '../runtime/gone.ts';
import { PendingWrites } from '../runtime/pending-writes.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { customResourceDefinitions, resourceOfDefinition } from '../shared/custom-resources.ts';
import type { DeletableResource } from '../shared/deletable-resource.ts';
import { isDeleting } from '../shared/owners.ts';
import { cleanupFinalizer, planNames, withCondition } from './plan.ts';

/** A single worker, so that names are assigned in order. */
const workers = 1;
/** The polling interval while objects wait for their own finalizers. */
const retryMs = 1_000;
/** The page size when listing objects to find their namespaces. */
const pageSize = 500;

type Definition = CustomResourceDefinition & TypedObject;

export function customResourceDefinitionController(context: ControllerContext): Runnable {
  const { client, clock } = context;
  const kind = { resource: customResourceDefinitions, kind: 'CustomResourceDefinition' };
  const loop = new ControlLoop<Definition>(context, kind);
  const inGroup = (group: string) => loop.objects.list().filter(({ spec }) => spec.group === group);
  // An accepted or released name affects all definitions of the group. Reconciles also wait until the cache shows this
  // controller's own writes.
  loop.watches<Definition>(customResourceDefinitions, ({ object }) => inGroup(object.spec.group));
  const writes = new PendingWrites(loop.objects);
  loop.awaits({ isVisible: () => writes.isVisible(''), forget: () => undefined });

  return loop.runs(workers, async (definition) => {
    if (isDeleting(definition)) return empty(definition);
    const others = inGroup(definition.spec.group).filter(
      ({ metadata }) => metadata?.name !== definition.metadata?.name,
    );
    const status = planNames(definition, others, clock.nowMs());
    if (status) await write({ ...definition, status }, 'status');
    return undefined;
  });

  async function write(definition: Definition, subresource?: string): Promise<void> {
    const written = await gone(client.update(customResourceDefinitions, definition, subresource));
    if (written) writes.created('', written);
  }

  async function empty(definition: Definition): Promise<ReconcileResult | undefined> {
    const finalizers = definition.metadata?.finalizers ?? [];
    if (!finalizers.includes(cleanupFinalizer)) return undefined;
    // Confirm that the definition still exists. If its finalizer was removed by hand, the objects may belong to a new
    // definition of the same resource and must not be deleted.
    if (!(await confirm(client, customResourceDefinitions, definition, isDeleting))) return undefined;
    const resource = resourceOfDefinition(definition);
    // No version is served, but the objects are still stored and would reappear under a later definition of the same
    // name. Serve the storage version so that they can be deleted.
    if (!resource && isEstablished(definition)) {
      await write(withStorageVersionServed(definition));
      return undefined;
    }
    const left = resource ? await deleteAll(resource) : 0;
    if (left > 0) {
      await reportRemaining(definition, left);
      return { requeueAfterMs: retryMs };
    }
    const metadata = { ...definition.metadata, finalizers: finalizers.filter((one) => one !== cleanupFinalizer) };
    await write({ ...definition, metadata });
    return undefined;
  }

  /**
   * Deletes all objects of the resource. Returns how many remain (at most `pageSize`), because they have finalizers or
   * were created meanwhile.
   */
  async function deleteAll(resource: DeletableResource): Promise<number> {
    const namespaces = new Set<string | undefined>();
    let next: string | undefined;
    do {
      const { items, continue: more } = await client.list<TypedObject>(resource, { limit: pageSize, continue: next });
      for (const { metadata } of items) namespaces.add(metadata?.namespace);
      next = more;
    } while (next !== undefined && next !== '');
    await Promise.all(Array.from(namespaces, (namespace) => client.deleteCollection(resource, { namespace })));
    if (namespaces.size === 0) return 0;
    const { items } = await client.list<TypedObject>(resource, { limit: pageSize });
    return items.length;
  }

  async function reportRemaining(definition: Definition, left: number): Promise<void> {
    const conditions = definition.status?.conditions ?? [];
    const condition = {
      type: 'Terminating',
      status: 'True',
      reason: 'InstanceDeletionInProgress',
      message: `CustomResource deletion is in progress: ${left >= pageSize ? 'at least ' : ''}${left} left`,
    };
    const next = withCondition(conditions, condition, clock.nowMs());
    if (next !== conditions)
      await write({ ...definition, status: { ...definition.status, conditions: next } }, 'status');
  }
}

function withStorageVersionServed({ spec, ...rest }: Definition): Definition {
  const versions = spec.versions.map((version) => (version.storage ? { ...version, served: true } : version));
  return { ...rest, spec: { ...spec, versions } };
}

/** @deprecated Use {@link customResourceDefinitionController}. */
export class CustomResourceDefinitionController extends ReleasedController {
  constructor(context: ReleasedContext) {
    super(context, customResourceDefinitionController);
  }
}
