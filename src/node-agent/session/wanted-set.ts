/**
 * The objects that the masters have assigned to this node, by resource, namespace and name, and the revision up to
 * which they are known. A full set arrives in chunks, and objects that it omits are removed when it ends. The objects
 * are shared and must not be modified.
 */

import { shareWithSimilarPods } from '../../api/share-parts.ts';
import type { KubernetesObject } from '../../api/types.ts';
import { type Assignment, Assignment_Action } from '../../gen/trimast/dispatcher/v1/dispatcher_pb.ts';

export interface WantedObject {
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
  readonly object: KubernetesObject;
}

export interface WantedChange {
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
  /** Undefined if the object was removed from the set. */
  readonly object: KubernetesObject | undefined;
}

export interface WantedState {
  readonly revision: string;
  readonly objects: readonly WantedObject[];
}

export class WantedSet {
  readonly #objects = new Map<string, WantedObject>();
  readonly #listeners = new Map<string, Set<() => void>>();
  #revision = 0n;
  #seenInFullSet: Set<string> | undefined;

  /** Restores the state saved before a restart. */
  static restore(state: WantedState): WantedSet {
    const set = new WantedSet();
    for (const wanted of state.objects) set.#objects.set(keyOf(wanted), wanted);
    set.#revision = BigInt(state.revision);
    return set;
  }

  /** 0 until a full set has been applied. */
  get revision(): bigint {
    return this.#revision;
  }

  values(): Iterable<WantedObject> {
    return this.#objects.values();
  }

  get(resource: string, namespace: string, name: string): KubernetesObject | undefined {
    return this.#objects.get(keyOf({ resource, namespace, name }))?.object;
  }

  /** Calls back after each message that changed the object. Returns the function that unsubscribes. */
  subscribe(object: Omit<WantedObject, 'object'>, listener: () => void): () => void {
    const key = keyOf(object);
    const listeners = this.#listeners.get(key) ?? new Set();
    this.#listeners.set(key, listeners.add(listener));
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#listeners.delete(key);
    };
  }

  state(): WantedState {
    return { revision: String(this.#revision), objects: [...this.#objects.values()] };
  }

  /** Starts a new session. `full` is the flag from its Welcome. */
  beginSession(full: boolean): void {
    this.#seenInFullSet = full ? new Set() : undefined;
  }

  /** Applies one message and returns the changes. @throws SyntaxError for an object that is not JSON. */
  apply(assignments: readonly Assignment[], revision: bigint): WantedChange[] {
    const changes: WantedChange[] = [];
    for (const assignment of assignments) {
      const { resource, namespace, name } = assignment;
      const key = keyOf(assignment);
      if (assignment.action === Assignment_Action.SET) {
        const object = JSON.parse(Buffer.from(assignment.object).toString()) as KubernetesObject;
        if (resource === 'pods') shareWithSimilarPods(object, assignment.object.length);
        this.#seenInFullSet?.add(key);
        this.#objects.set(key, { resource, namespace, name, object });
        changes.push({ resource, namespace, name, object });
      } else if (assignment.action === Assignment_Action.REMOVE && this.#objects.delete(key)) {
        changes.push({ resource, namespace, name, object: undefined });
      }
    }
    if (revision > 0n) {
      changes.push(...this.#endFullSet());
      this.#revision = revision;
    }
    for (const change of changes) for (const listener of this.#listeners.get(keyOf(change)) ?? []) listener();
    return changes;
  }

  #endFullSet(): WantedChange[] {
    const seen = this.#seenInFullSet;
    if (!seen) return [];
    this.#seenInFullSet = undefined;
    const changes: WantedChange[] = [];
    for (const [key, { resource, namespace, name }] of this.#objects) {
      if (seen.has(key)) continue;
      this.#objects.delete(key);
      changes.push({ resource, namespace, name, object: undefined });
    }
    return changes;
  }
}

function keyOf({ resource, namespace, name }: { resource: string; namespace: string; name: string }): string {
  return `${resource}/${namespace}/${name}`;
}
