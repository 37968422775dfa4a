/** Indexes the informers of all resources by UID and by owner, to find objects and their dependents. */
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import type { Informer } from '../../client/informer.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ControllerContext } from '../runtime/context.ts';
import type { DeletableResource } from '../shared/deletable-resource.ts';

export interface GraphNode {
  readonly resource: DeletableResource;
  readonly object: TypedObject;
}

const indexers = {
  uid: (object: TypedObject) => (object.metadata?.uid ? [object.metadata.uid] : []),
  owner: (object: TypedObject) => (object.metadata?.ownerReferences ?? []).map(({ uid }) => uid),
};

export class ObjectGraph {
  readonly #context: Omit<ControllerContext, 'clientOf'>;
  readonly #informers = new Map<DeletableResource, Informer<TypedObject>>();
  /** The informers of the few resources that have ever had an object with an owner. */
  readonly #ofDependents = new Map<DeletableResource, Informer<TypedObject>>();
  readonly #byKind = new Map<string, DeletableResource>();

  constructor(context: Omit<ControllerContext, 'clientOf'>, resources: readonly DeletableResource[]) {
    this.#context = context;
    for (const resource of resources) this.add(resource);
  }

  /**
   * Starts watching a resource. Informers of built-in kinds are shared with other controllers. For custom resources,
   * only metadata is cached.
   */
  add(resource: DeletableResource, isCustom = false): Informer<TypedObject> {
    const { informers } = this.#context;
    const informer = isCustom
      ? informers.metadataOf(resource, indexers)
      : informers.of<TypedObject>(resource, indexers);
    this.#informers.set(resource, informer);
    this.#byKind.set(kindKey(resource), resource);
    const note = ({ metadata }: TypedObject) => {
      if (metadata?.ownerReferences && this.#informers.get(resource) === informer)
        this.#ofDependents.set(resource, informer);
    };
    const dependent = informer.list().find(({ metadata }) => metadata?.ownerReferences);
    if (dependent) note(dependent);
    void informer.attach({ add: note, update: note });
    return informer;
  }

  /** Stops watching a resource that is no longer served, and returns its last cached objects. */
  remove(resource: DeletableResource): TypedObject[] {
    const known = this.#informers.get(resource)?.list() ?? [];
    this.#informers.delete(resource);
    this.#ofDependents.delete(resource);
    this.#byKind.delete(kindKey(resource));
    this.#context.informers.drop(resource);
    return known;
  }

  get informers(): ReadonlyMap<DeletableResource, Informer<TypedObject>> {
    return this.#informers;
  }

  async synced(): Promise<void> {
    await Promise.all([...this.#informers.values()].map((informer) => informer.synced));
  }

  /** Like {@link synced}, but does not wait for caches that cannot be filled. */
  async settled(): Promise<void> {
    await Promise.all([...this.#informers.values()].map((informer) => informer.reach(0)));
  }

  /** Returns the watched resource for a reference's group and kind, or undefined if the kind is not watched. */
  resourceOf(reference: OwnerReference): DeletableResource | undefined {
    const group = reference.apiVersion.slice(0, Math.max(0, reference.apiVersion.indexOf('/')));
    return this.#byKind.get(kindKey({ group, kind: reference.kind }));
  }

  find(uid: string): GraphNode | undefined {
    for (const [resource, informer] of this.#informers) {
      const object = informer.byIndex('uid', uid)[0];
      if (object) return { resource, object };
    }
    return undefined;
  }

  /** Returns the cached owner with the reference's name and UID. `namespace` is the dependent's namespace. */
  owner(reference: OwnerReference, namespace: string | undefined): TypedObject | undefined {
    const resource = this.resourceOf(reference);
    if (!resource) return undefined;
    const metadata = { name: reference.name, namespace: resource.namespaced ? namespace : undefined };
    const object = this.#informers.get(resource)!.get(keyOf({ metadata }));
    return object?.metadata?.uid === reference.uid ? object : undefined;
  }

  dependents(uid: string): GraphNode[] {
    const result: GraphNode[] = [];
    for (const [resource, informer] of this.#ofDependents)
      for (const object of informer.byIndex('owner', uid)) result.push({ resource, object });
    return result;
  }
}

function kindKey({ group, kind }: Pick<DeletableResource, 'group' | 'kind'>): string {
  return `${group} ${kind}`;
}
