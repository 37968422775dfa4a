/** Objects that other parts of this process keep decoded anyway: who needs one at the same revision need not read its bytes. */
import type { KubernetesObject, TypedObject } from '../api/types.ts';
import type { ObjectKey } from '../client/types.ts';

/** Whole but for `managedFields`. It may be behind. */
export type FindHeld = (key: ObjectKey) => TypedObject | undefined;

interface Kind {
  readonly group: string;
  readonly resource: string;
}

export class HeldObjects {
  /** By resource: only kinds of the core group are held. */
  readonly #finders = new Map<string, FindHeld>();

  add(resource: 'pods' | 'nodes', find: FindHeld): void {
    this.#finders.set(resource, find);
  }

  /** Shared: never change it. Undefined: nobody has it at that revision. */
  at({ group, resource }: Kind, key: ObjectKey, revision: number): KubernetesObject | undefined {
    const object = group === '' ? this.#finders.get(resource)?.(key) : undefined;
    return object?.metadata?.resourceVersion === String(revision) ? (object as KubernetesObject) : undefined;
  }
}
