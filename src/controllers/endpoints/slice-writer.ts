/** Writes EndpointSlice changes and tracks when the cache shows them. */
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { Informer } from '../../client/informer.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ApiClient } from '../../client/types.ts';
import { PendingWrites } from '../runtime/pending-writes.ts';
import type { SliceChanges } from './slices.ts';

export class SliceWriter {
  readonly #client: ApiClient;
  readonly #pending: PendingWrites<EndpointSlice>;

  constructor(client: ApiClient, slices: Informer<EndpointSlice>) {
    this.#client = client;
    this.#pending = new PendingWrites(slices);
  }

  /** Whether the cache shows all writes for this key. Until then, a plan would use stale slices. */
  isVisible(key: string): boolean {
    return this.#pending.isVisible(key);
  }

  forget(key: string): void {
    this.#pending.forget(key);
  }

  /**
   * Attempts every change, even if some fail.
   *
   * @throws ApiError the first failure
   */
  async write(key: string, changes: SliceChanges): Promise<void> {
    const results = await Promise.allSettled([
      ...changes.create.map(async (slice) =>
        this.#pending.created(key, await this.#client.create(resources.endpointSlices, slice)),
      ),
      ...changes.update.map(async (slice) =>
        this.#pending.created(key, await this.#client.update(resources.endpointSlices, slice)),
      ),
      ...changes.delete.map((slice) => this.#delete(key, slice)),
    ]);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  async #delete(key: string, slice: EndpointSlice): Promise<void> {
    const { namespace, name, uid } = slice.metadata!;
    try {
      await this.#client.delete(resources.endpointSlices, { namespace, name: name! }, { preconditions: { uid } });
    } catch (error) {
      if (!isReason(error, 'NotFound')) throw error;
    }
    this.#pending.deleted(key, keyOf(slice), uid!);
  }
}

/** @deprecated Use `resources.endpointSlices`. */
export const slicesResource = resources.endpointSlices;
