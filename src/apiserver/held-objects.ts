/**
 * Gives access to objects that other parts of this process already cache in decoded form. A reader that needs the same
 * revision can skip decoding.
 */
import type { KubernetesObject, TypedObject } from '../api/types.ts';
import type { ObjectKey } from '../client/types.ts';

/** Returns the cached object without `managedFields`, or undefined if it is not cached. It may be stale. */
export type FindHeld = (key: ObjectKey) => TypedObject | undefined;

interface Kind {
  readonly group: string;
  readonly resource: string;
}

export class HeldObjects {
  /** Keyed by resource, because only core kinds are cached. */
  readonly #finders = new Map<string, FindHeld>();

  add(resource: 'pods' | 'nodes', find: FindHeld): void {
    this.#finders.set(resource, find);
  }

  /** Returns the object if it is cached at exactly that revision. It is shared and must not be modified. */
  at({ group, resource }: Kind, key: ObjectKey, revision: number): KubernetesObject | undefined {
    const object = group === '' ? this.#finders.get(resource)?.(key) : undefined;
    return object?.metadata?.resourceVersion === String(revision) ? (object as KubernetesObject) : undefined;
  }
}
