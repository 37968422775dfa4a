/**
 * Tracks a controller's writes that its cache does not show yet. A key must not be planned again until all its writes
 * are visible, because a plan based on a stale cache would create or delete twice.
 *
 * A creation, update or patch is visible once the cache has reached the revision of the written object. A deletion is
 * visible once the object is gone from the cache or has a deletion timestamp there.
 */
import type { TypedObject } from '../../api/types.ts';
import type { Informer } from '../../client/informer.ts';

interface Pending {
  revision: number;
  readonly deletions: Map<string, string>;
}

export class PendingWrites<T extends TypedObject> {
  readonly #informer: Pick<Informer<T>, 'revision' | 'get'>;
  readonly #pending = new Map<string, Pending>();

  constructor(informer: Pick<Informer<T>, 'revision' | 'get'>) {
    this.#informer = informer;
  }

  created(key: string, object: TypedObject): void {
    const pending = this.#of(key);
    pending.revision = Math.max(pending.revision, Number(object.metadata?.resourceVersion ?? 0));
  }

  /** Records a deletion. `objectKey` is the deleted object's key in the informer. */
  deleted(key: string, objectKey: string, uid: string): void {
    this.#of(key).deletions.set(objectKey, uid);
  }

  forget(key: string): void {
    this.#pending.delete(key);
  }

  /** True when the cache shows everything that was written for the key. */
  isVisible(key: string): boolean {
    const pending = this.#pending.get(key);
    if (!pending) return true;
    for (const [objectKey, uid] of pending.deletions) {
      const metadata = this.#informer.get(objectKey)?.metadata;
      if (metadata?.uid === uid && !metadata.deletionTimestamp) return false;
      pending.deletions.delete(objectKey);
    }
    if (this.#informer.revision < pending.revision) return false;
    this.#pending.delete(key);
    return true;
  }

  #of(key: string): Pending {
    let pending = this.#pending.get(key);
    if (!pending) {
      pending = { revision: 0, deletions: new Map() };
      this.#pending.set(key, pending);
    }
    return pending;
  }
}
