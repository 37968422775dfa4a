/**
 * Caches a value that is computed from all objects of some resources on this replica. Any change invalidates it, and
 * the next read recomputes it. Meant for resources with few objects that many requests consult.
 */
import type { KubernetesObject } from '../../api/types.ts';
import type { Store, Watch } from '../../store/types.ts';
import { collectionRange } from '../keys.ts';
import { decodeShared, recordOf } from '../object-record.ts';

export type ReadStore = Pick<Store, 'get' | 'range' | 'watch'>;

interface Named {
  readonly group: string;
  readonly resource: string;
}

export interface Derived<R> {
  /** The up-to-date value. Its identity stays the same until the next change. */
  readonly current: R;
}

/** `make` receives the objects of each resource, sorted by name. */
export function deriveFrom<R>(
  store: ReadStore,
  watched: readonly Named[],
  make: (...objects: readonly (readonly KubernetesObject[])[]) => R,
): Derived<R> {
  let value: { readonly made: R } | undefined;
  const watches = new Map<Named, Watch>();
  const follow = (resource: Named) => {
    value = undefined;
    const range = collectionRange(resource, undefined);
    watches.get(resource)?.cancel();
    watches.set(
      resource,
      store.watch(range, {
        onEvents: () => {
          value = undefined;
        },
        // The store closed the watch, for example because a Raft snapshot replaced its state. Invalidate the value and
        // watch again.
        onClose: () => queueMicrotask(() => follow(resource)),
      }),
    );
  };
  for (const resource of watched) follow(resource);
  return {
    get current() {
      value ??= { made: make(...watched.map((resource) => objectsOf(store, resource))) };
      return value.made;
    },
  };
}

/** Returns the objects in key order, which within a namespace is by name. They are shared and must not be modified. */
export function objectsOf(
  store: Pick<Store, 'range'>,
  resource: Named,
  namespace?: string,
): readonly KubernetesObject[] {
  return store.range(collectionRange(resource, namespace)).items.map((item) => decodeShared(recordOf(item)));
}
