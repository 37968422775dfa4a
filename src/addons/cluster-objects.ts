/** Reads objects of any served kind, by the reference that a manifest gives. */
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { gone } from '../controllers/runtime/gone.ts';
import type { DeletableResource } from '../controllers/shared/deletable-resource.ts';
import { groupOf } from './plan.ts';
import type { ObjectReference } from './types.ts';

export interface ServedKind extends DeletableResource {
  readonly isCustom: boolean;
}

export class ClusterObjects {
  readonly client: ApiClient;
  readonly #builtIn: readonly ServedKind[];
  readonly #custom: () => readonly DeletableResource[];

  constructor(client: ApiClient, builtIn: readonly DeletableResource[], custom: () => readonly DeletableResource[]) {
    this.client = client;
    this.#builtIn = builtIn.map(({ group, version, resource, kind, namespaced }) => {
      return { group, version, resource, kind, namespaced, isCustom: false };
    });
    this.#custom = custom;
  }

  kinds(): ServedKind[] {
    return [...this.#builtIn, ...this.#custom().map((one) => ({ ...one, isCustom: true }))];
  }

  /** Returns the served kind that has the reference's group and kind. The reference's version is ignored. */
  kindOf({ apiVersion, kind }: Pick<ObjectReference, 'apiVersion' | 'kind'>): ServedKind | undefined {
    const group = groupOf(apiVersion);
    return this.kinds().find((one) => one.group === group && one.kind === kind);
  }

  /** Returns the object, or undefined if the object or its kind does not exist. */
  async get(reference: ObjectReference): Promise<TypedObject | undefined> {
    const kind = this.kindOf(reference);
    const namespace = kind?.namespaced ? reference.namespace : undefined;
    return kind && gone(this.client.get(resourceOf(kind), { namespace, name: reference.name }));
  }
}

export function resourceOf({ group, version, resource }: GroupVersionResource): GroupVersionResource {
  return { group, version, resource };
}
