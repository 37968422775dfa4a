/**
 * Manages the objects that a controller's objects own: lookup by owner, adoption and release, and writes that the cache
 * does not show yet.
 */
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import { apiVersionOf, type GroupVersionResource, type TypedObject } from '../../api/types.ts';
import type { Informer } from '../../client/informer.ts';
import { keyOf } from '../../client/object-cache.ts';
import { controllerOf, controllerReference, ownerIndexers } from '../shared/owners.ts';
import { inBursts } from '../workloads/burst.ts';
import { adopt, assertOwnerLives, release } from './change-owner.ts';
import type { ControllerContext } from './context.ts';
import type { ControlledKind } from './control-loop.ts';
import { gone } from './gone.ts';
import { PendingWrites } from './pending-writes.ts';

export interface ChangeOfHands<T> {
  readonly adopt: readonly T[];
  readonly release: readonly T[];
}

export class Owned<T extends TypedObject> {
  readonly informer: Informer<T>;
  readonly #context: ControllerContext;
  readonly #kind: ControlledKind;
  readonly #resource: GroupVersionResource;
  readonly #pending: PendingWrites<T>;

  constructor(context: ControllerContext, kind: ControlledKind, resource: GroupVersionResource) {
    this.#context = context;
    this.#kind = kind;
    this.#resource = resource;
    this.informer = context.informers.of<T>(resource, ownerIndexers);
    this.#pending = new PendingWrites(this.informer);
  }

  /**
   * Returns the objects that `owner` controls, in no particular order. For a namespaced owner, a reference from another
   * namespace, as in a copied object, does not count.
   */
  of(owner: TypedObject): T[] {
    const { uid = '', namespace } = owner.metadata ?? {};
    const named = this.informer.byIndex('controller', uid);
    return namespace ? named.filter(({ metadata }) => metadata?.namespace === namespace) : named;
  }

  /** Returns the objects that `owner` controls, and the objects in its namespace that have no controller. */
  candidates(owner: TypedObject): T[] {
    return [...this.of(owner), ...this.informer.byIndex('uncontrolled', owner.metadata?.namespace ?? '')];
  }

  async changeHands(owner: TypedObject, claim: ChangeOfHands<T>, removedOnAdoption?: readonly string[]): Promise<void> {
    const { client } = this.#context;
    if (claim.adopt.length > 0) await assertOwnerLives(client, this.#kind.resource, owner);
    const reference = this.#reference(owner);
    await Promise.all([
      inBursts(claim.adopt, (object) => adopt(client, this.#resource, object, reference, removedOnAdoption)),
      inBursts(claim.release, (object) => release(client, this.#resource, object, reference.uid)),
    ]);
  }

  /**
   * Creates the object with `owner` as its controller. The owner is not reconciled again until the cache shows the
   * object.
   */
  async create(owner: TypedObject, object: T): Promise<T> {
    const metadata = { ...object.metadata, ownerReferences: [this.#reference(owner)] };
    const created = await this.#context.client.create<T>(this.#resource, { ...object, metadata });
    this.#pending.created(keyOf(owner), created);
    return created;
  }

  /**
   * Like {@link create}, for `count` copies of an object with a `generateName`. Each copy succeeds or fails
   * independently.
   */
  async createCopies(owner: TypedObject, object: T, count: number): Promise<PromiseSettledResult<T>[]> {
    const metadata = { ...object.metadata, ownerReferences: [this.#reference(owner)] };
    const results = await this.#context.client.createCopies<T>(this.#resource, { ...object, metadata }, count);
    for (const result of results) if (result.status === 'fulfilled') this.#pending.created(keyOf(owner), result.value);
    return results;
  }

  /**
   * Updates the object. The owner is not reconciled again until the cache shows the new state. Fails with `Conflict` if
   * the object has changed.
   */
  async update(owner: TypedObject, object: T): Promise<T> {
    const updated = await this.#context.client.update<T>(this.#resource, object);
    this.#pending.created(keyOf(owner), updated);
    return updated;
  }

  /**
   * Applies a strategic merge patch, conditional on the UID, and ignores NotFound. If `owner` is given, it is not
   * reconciled again until the cache shows the result.
   */
  async patch(owner: TypedObject | undefined, object: T, patch: { readonly metadata: object }): Promise<void> {
    const { namespace, name, uid } = object.metadata!;
    const body = { ...patch, metadata: { ...patch.metadata, uid } };
    const patched = await gone(
      this.#context.client.patch<T>(this.#resource, { namespace, name: name! }, 'strategic', body),
    );
    if (owner && patched) this.#pending.created(keyOf(owner), patched);
  }

  /**
   * Deletes the object, conditional on the UID, and its dependents in the background. The owner is not reconciled again
   * until the cache shows the deletion.
   */
  async delete(owner: TypedObject, object: T): Promise<void> {
    const { namespace, name, uid } = object.metadata!;
    // Set the policy explicitly, because some kinds orphan their dependents by default.
    const options = { preconditions: { uid }, propagationPolicy: 'Background' } as const;
    await this.#context.client.delete(this.#resource, { namespace, name: name! }, options);
    this.#pending.deleted(keyOf(owner), keyOf(object), uid!);
  }

  isVisible(ownerKey: string): boolean {
    return this.#pending.isVisible(ownerKey);
  }

  forget(ownerKey: string): void {
    this.#pending.forget(ownerKey);
  }

  #reference(owner: TypedObject): OwnerReference {
    return controllerReference(owner, apiVersionOf(this.#kind.resource), this.#kind.kind);
  }

  controllerUid(object: T): string | undefined {
    return controllerOf(object)?.uid;
  }

  /** Returns the owners to enqueue when the object changes. */
  ownersOf<O extends TypedObject>(
    object: T,
    owners: Informer<O>,
    selects: ((owner: O, object: T) => boolean) | undefined,
  ): readonly (O | string)[] {
    const namespace = object.metadata?.namespace ?? '';
    const controller = controllerOf(object);
    if (controller) return controller.kind === this.#kind.kind ? [`${namespace}/${controller.name}`] : [];
    return selects ? owners.byNamespace(namespace).filter((owner) => selects(owner, object)) : [];
  }
}
