/**
 * Deletes objects whose owners are gone, and carries out foreground and orphaning deletion.
 * Both tasks follow the rules in `runtime/evidence.ts`. A cache miss does not make an owner absent: the API server must
 * confirm the absence, or report the deletion of the owner or of its CustomResourceDefinition. The orphan finalizer is
 * removed only after every resource that may hold dependents was searched as of the deletion. Every write to an owner
 * or dependent is conditional on UID and resourceVersion.
 */

import { isDeepStrictEqual } from 'node:util';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import { ApiError, isReason } from '../../api/status.ts';
import type { TypedObject } from '../../api/types.ts';
import type { EventRecorder } from '../../client/events.ts';
import type { Informer } from '../../client/informer.ts';
import type { LoopGuard } from '../../client/object-guard.ts';
import { type ReconcileResult, runWorkers, WorkQueue } from '../../client/work-queue.ts';
import { evictOldest } from '../../lib/cache/evict-oldest.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { awaitCaches, type Identity, reach, readExactly } from '../runtime/evidence.ts';
import { type CustomResources, customResourceDefinitions } from '../shared/custom-resources.ts';
import type { DeletableResource } from '../shared/deletable-resource.ts';
import { isDeleting } from '../shared/owners.ts';
import { inBursts } from '../workloads/burst.ts';
import { findDependents } from './dependents.ts';
import { type GraphNode, ObjectGraph } from './object-graph.ts';
import { type GarbageAction, hasCollectorFinalizer, isWaiting, type OwnerState, planGarbage } from './plan.ts';

const workers = 32;
/**
 * The maximum number of absent owners that are remembered. They are keyed by full identity, which is never reused. The
 * oldest entry is evicted first.
 */
const maxAbsentOwners = 5_000;
/** The recheck interval for an object whose owner or dependents are not cached. */
const uncachedRetryMs = 5_000;
/** The recheck interval for a dependent whose owner is missing from a failing cache. */
const brokenCacheRetryMs = 60_000;

export class GarbageCollector {
  readonly #context: Omit<ControllerContext, 'clientOf'>;
  readonly #graph: ObjectGraph;
  /** UIDs of objects to check. */
  readonly #queue: WorkQueue;
  /**
   * UIDs of owners with a collector finalizer. They have a separate queue, because waiting for a cache must not block
   * other collection.
   */
  readonly #finalizing: WorkQueue;
  readonly #guards = new WeakMap<DeletableResource, LoopGuard>();
  readonly #absent = new Set<string>();
  /** UIDs of objects with an owner of a kind that is not served. A new CustomResourceDefinition may add that kind. */
  readonly #ofUnknownKinds = new Set<string>();
  readonly #recorder: EventRecorder;
  readonly #custom: CustomResources | undefined;

  constructor(
    context: Omit<ControllerContext, 'clientOf'>,
    resources: readonly DeletableResource[],
    custom?: CustomResources,
  ) {
    this.#context = context;
    this.#custom = custom;
    this.#recorder = context.recorderFor('garbage-collector-controller');
    this.#graph = new ObjectGraph(context, resources);
    this.#queue = new WorkQueue({ clock: context.clock });
    this.#finalizing = new WorkQueue({ clock: context.clock });
  }

  async run(): Promise<void> {
    const { signal, logger, informers } = this.#context;
    // Wait for the caches to fill. Until then, every owner would have to be read from the API server.
    await this.#graph.settled();
    for (const [resource, informer] of this.#graph.informers) this.#follow(resource, informer);
    if (this.#custom) await informers.of(customResourceDefinitions).reach(0);
    this.#custom?.addHandler({
      add: (resource) => {
        this.#follow(resource, this.#graph.add(resource, true));
        for (const uid of this.#ofUnknownKinds) this.#queue.add(uid);
        this.#ofUnknownKinds.clear();
      },
      remove: (resource, deleted) => {
        // If the definition was deleted, record its objects as absent: they were deleted before it, and can no longer
        // be queried.
        const known = this.#graph.remove(resource);
        if (!deleted) return;
        for (const object of known) this.#noteAbsent(resource, object.metadata as Identity);
        for (const object of known) this.#deleted(object);
      },
    });
    const finalize = (uid: string) => this.#guarded(uid, (node) => this.#finalize(node));
    await Promise.all([
      runWorkers(this.#finalizing, workers, finalize, signal, logger),
      // Started last, so that the controller's queue depth metric reports this queue.
      runWorkers(this.#queue, workers, (uid) => this.reconcile(uid), signal, logger),
    ]);
  }

  #follow(resource: DeletableResource, informer: Informer<TypedObject>): void {
    void informer.attach({
      add: (object) => this.#changed(object),
      update: (object, old) => {
        // Most updates change only the status and are irrelevant to the collector.
        if (isSameToCollector(object, old)) return;
        this.#visitOwners(old);
        this.#changed(object);
      },
      delete: (object) => {
        this.#noteAbsent(resource, object.metadata as Identity);
        this.#deleted(object);
      },
    });
  }

  #changed(object: TypedObject): void {
    const { uid, namespace, ownerReferences = [] } = object.metadata!;
    // Skip objects whose owners are all cached and live; they are queued when an owner is deleted. Also skip
    // terminating objects that have no collector finalizer.
    const isInDoubt = (reference: OwnerReference) => {
      const owner = this.#graph.owner(reference, namespace);
      return !owner || isDeleting(owner);
    };
    if (isDeleting(object) ? hasCollectorFinalizer(object) : ownerReferences.some(isInDoubt)) this.#queue.add(uid!);
    this.#visitOwners(object);
  }

  #deleted(object: TypedObject): void {
    this.#ofUnknownKinds.delete(object.metadata!.uid!);
    for (const { object: dependent } of this.#graph.dependents(object.metadata!.uid!))
      this.#queue.add(dependent.metadata!.uid!);
    this.#visitOwners(object);
  }

  /** Requeues terminating owners, which may be waiting for this object to be deleted or to drop its reference. */
  #visitOwners(object: TypedObject): void {
    for (const reference of object.metadata?.ownerReferences ?? []) {
      const owner = this.#graph.owner(reference, object.metadata?.namespace);
      if (owner && isDeleting(owner)) this.#queue.add(reference.uid);
    }
  }

  reconcile(uid: string): Promise<ReconcileResult | undefined> {
    return this.#guarded(uid, (node) => this.#collect(uid, node));
  }

  async #guarded(
    uid: string,
    work: (node: GraphNode) => Promise<ReconcileResult | undefined>,
  ): Promise<ReconcileResult | undefined> {
    const node = this.#graph.find(uid);
    if (!node) return undefined;
    const { resource, object } = node;
    const guard =
      this.#guards.get(resource) ??
      this.#context.informers.guardFor('garbage-collector', resource, (key) => this.#queue.add(key));
    this.#guards.set(resource, guard);
    return guard.skips(object, uid) ? undefined : guard.run(object, () => work(node));
  }

  async #collect(uid: string, node: GraphNode): Promise<undefined> {
    const { object } = node;
    if (isDeleting(object)) {
      if (hasCollectorFinalizer(object)) this.#finalizing.add(uid);
      return undefined;
    }
    const owners = await Promise.all(
      (object.metadata?.ownerReferences ?? []).map(async (reference) => ({
        reference,
        state: await this.#stateOf(reference, object),
      })),
    );
    const dependents = this.#graph.dependents(uid);
    const action = planGarbage({ object, owners, dependents: dependents.map((dependent) => dependent.object) });
    await this.#execute(node, action, dependents);
    for (const { reference, state } of owners) if (state === 'absent') this.#reportForeignOwner(object, reference);
    return undefined;
  }

  /**
   * Records a warning if an owner that counts as absent exists in another namespace. This happens when a dependent is
   * copied to a different namespace.
   */
  #reportForeignOwner(dependent: TypedObject, reference: OwnerReference): void {
    const resource = this.#graph.resourceOf(reference);
    if (!resource?.namespaced) return;
    const { namespace } = dependent.metadata!;
    const [owner] = this.#graph.informers.get(resource)?.byIndex('uid', reference.uid) ?? [];
    if (!owner || owner.metadata?.namespace === namespace) return;
    const message =
      `The owner ${reference.kind} "${reference.name}" is not in namespace "${namespace}", so it is treated as deleted. ` +
      'Remove metadata.ownerReferences when you copy an object to another namespace.';
    this.#recorder.record(dependent, 'Warning', 'OwnerRefInvalidNamespace', message);
  }

  /** Carries out a foreground or orphaning deletion. */
  async #finalize(node: GraphNode): Promise<ReconcileResult | undefined> {
    const { client, informers } = this.#context;
    const { object } = node;
    if (!hasCollectorFinalizer(object)) return undefined;
    // Wait for the CustomResourceDefinition cache to catch up. The graph watches a custom resource only after its
    // definition is cached, so dependents of a new kind could be missed.
    if (this.#custom)
      await awaitCaches([informers.of(customResourceDefinitions)], object).catch((error: Error) =>
        this.#refuse(object, [error.message]),
      );
    const { found, hasUncached, unreadable } = await findDependents(client, this.#graph, object);
    const action = planGarbage({ object, owners: [], dependents: found.map((dependent) => dependent.object) });
    if (action.type === 'remove-finalizer' && unreadable.length > 0) this.#refuse(object, unreadable);
    // Try once to collect the non-blocking dependents before the finalizer is removed. After that, the owner counts as
    // live for as long as another finalizer or a grace period keeps it, so a dependent that fails here remains until
    // the owner is gone.
    if (action.type === 'remove-finalizer' && isWaiting(object))
      await inBursts(found, ({ object: { metadata } }) =>
        this.reconcile(metadata!.uid!).catch(() => this.#queue.add(metadata!.uid!)),
      );
    await this.#execute(node, action, found);
    return hasUncached ? { requeueAfterMs: uncachedRetryMs } : undefined;
  }

  /** Records a warning and throws, so that the queue retries with backoff. */
  #refuse(owner: TypedObject, unreadable: readonly string[]): never {
    const message =
      'The deletion is waiting because resources that may contain dependents cannot be read. ' +
      `Fix these errors, or remove the orphan or foregroundDeletion finalizer. Errors: ${unreadable.join(', ')}`;
    if (!this.#context.signal.aborted) this.#recorder.record(owner, 'Warning', 'DeletionWaiting', message);
    throw new Error(message);
  }

  async #stateOf(reference: OwnerReference, dependent: TypedObject): Promise<OwnerState> {
    const { name, uid, kind, apiVersion } = reference;
    const resource = this.#graph.resourceOf(reference);
    const namespace = dependent.metadata?.namespace;
    // Check the absent owners first, because the kind of an owner whose definition was deleted no longer resolves to a
    // resource.
    const isAbsent = (scope: string | undefined) =>
      this.#absent.has(absenceKey({ group: groupOf(apiVersion), kind }, { namespace: scope, name, uid }));
    if (isAbsent(namespace) || isAbsent(undefined)) return 'absent';
    if (!resource) {
      this.#ofUnknownKinds.add(dependent.metadata!.uid!);
      return 'unknown';
    }
    if (resource.namespaced && namespace === undefined) {
      const message = `This cluster-scoped object cannot be owned by the namespaced ${kind} "${name}", so it is not garbage collected`;
      this.#recorder.record(dependent, 'Warning', 'OwnerRefInvalidNamespace', message);
      return 'unknown';
    }
    const identity = { namespace: resource.namespaced ? namespace : undefined, name, uid };
    const owner = this.#graph.owner(reference, namespace) ?? (await this.#fetch(resource, apiVersion, identity));
    if (typeof owner === 'string') return owner;
    if (!this.#graph.owner(reference, namespace)) void this.#revisitOnceCached(resource, owner, reference, dependent);
    return isWaiting(owner) ? 'waiting' : 'solid';
  }

  /**
   * Rechecks the dependent later if its owner is still not cached. A cache that lists after the owner's deletion never
   * reports that deletion, so the dependent would remain forever.
   */
  async #revisitOnceCached(
    resource: DeletableResource,
    owner: TypedObject,
    reference: OwnerReference,
    { metadata }: TypedObject,
  ): Promise<void> {
    const informer = this.#graph.informers.get(resource);
    const state = informer && (await reach(informer, owner));
    if (this.#graph.owner(reference, metadata?.namespace)) return;
    const delayMs = state === 'failing' ? brokenCacheRetryMs : uncachedRetryMs;
    this.#queue.addAfter(metadata!.uid!, delayMs);
  }

  async #fetch(
    resource: DeletableResource,
    apiVersion: string,
    identity: Identity,
  ): Promise<TypedObject | 'absent' | 'unknown'> {
    // Read the owner in the version that the reference names. An unserved version proves nothing, so the dependent is
    // kept.
    const version = apiVersion.slice(apiVersion.indexOf('/') + 1);
    if (!/^[a-z0-9-]+$/.test(version)) return 'unknown';
    try {
      const owner = await readExactly(this.#context.client, { ...resource, version }, identity);
      if (owner) return owner;
    } catch (error) {
      if (isReason(error, 'NotFound') && version !== resource.version) return 'unknown';
      throw error;
    }
    this.#noteAbsent(resource, identity);
    return 'absent';
  }

  #noteAbsent(resource: DeletableResource, identity: Identity): void {
    this.#absent.add(absenceKey(resource, identity));
    evictOldest(this.#absent, maxAbsentOwners);
  }

  async #execute(
    { resource, object }: GraphNode,
    action: GarbageAction,
    dependents: readonly GraphNode[],
  ): Promise<void> {
    switch (action.type) {
      case 'none':
        return;
      case 'delete':
        return this.#delete(resource, object, action.propagationPolicy);
      case 'drop-owners':
        return this.#dropOwners(resource, object, action.uids);
      case 'unblock-owners': {
        const ownerReferences = (object.metadata?.ownerReferences ?? []).map((reference) =>
          action.uids.includes(reference.uid) ? { ...reference, blockOwnerDeletion: false } : reference,
        );
        return this.#patch(resource, object, { ownerReferences });
      }
      case 'remove-finalizer': {
        const finalizers = (object.metadata?.finalizers ?? []).filter((finalizer) => finalizer !== action.finalizer);
        return this.#patch(resource, object, { finalizers });
      }
      case 'visit-dependents':
        for (const { metadata } of action.dependents) this.#queue.add(metadata!.uid!);
        return;
      case 'orphan-dependents': {
        const { uid } = object.metadata!;
        await inBursts(dependents, (dependent) => this.#dropOwners(dependent.resource, dependent.object, [uid!]));
        return;
      }
    }
  }

  async #delete(
    resource: DeletableResource,
    object: TypedObject,
    propagationPolicy: 'Background' | 'Foreground' | 'Orphan',
  ): Promise<void> {
    const { namespace, name, uid, resourceVersion } = object.metadata!;
    const options = { propagationPolicy, preconditions: { uid, resourceVersion } };
    await this.#tolerateNotFound(this.#context.client.delete(resource, { namespace, name: name! }, options));
  }

  #dropOwners(resource: DeletableResource, object: TypedObject, uids: readonly string[]): Promise<void> {
    const ownerReferences = (object.metadata?.ownerReferences ?? []).filter(({ uid }) => !uids.includes(uid));
    return this.#patch(resource, object, { ownerReferences });
  }

  async #patch(resource: DeletableResource, object: TypedObject, change: object): Promise<void> {
    const { namespace, name, uid, resourceVersion } = object.metadata!;
    const patch = { metadata: { uid, resourceVersion, ...change } };
    await this.#tolerateNotFound(this.#context.client.patch(resource, { namespace, name: name! }, 'merge', patch));
  }

  async #tolerateNotFound(write: Promise<unknown>): Promise<void> {
    try {
      await write;
    } catch (error) {
      if (!(error instanceof ApiError && error.reason === 'NotFound')) throw error;
    }
  }
}

function absenceKey({ group, kind }: { group: string; kind: string }, { namespace = '', name, uid }: Identity): string {
  return [group, kind, namespace, name, uid].join('\0');
}

function groupOf(apiVersion: string): string {
  return apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')));
}

/** Whether both versions have the same owners, finalizers and deletion timestamp. */
function isSameToCollector({ metadata: a }: TypedObject, { metadata: b }: TypedObject): boolean {
  return (
    a?.deletionTimestamp === b?.deletionTimestamp &&
    isDeepStrictEqual(a?.finalizers, b?.finalizers) &&
    isDeepStrictEqual(a?.ownerReferences, b?.ownerReferences)
  );
}
