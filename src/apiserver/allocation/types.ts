/** Allocates server-assigned values, such as addresses and ports, in the same transaction as the write. */
import type { KubernetesObject } from '../../api/types.ts';
import type { TransactionPart } from '../admission/types.ts';

export interface Allocator {
  /**
   * Fills in `object` in place from this replica's state, and returns the comparisons and operations to add to the
   * transaction. `old` is absent for a creation, and `object` for a deletion. It is called again after each failed
   * transaction.
   *
   * @throws ApiError Invalid or InternalError if a value cannot be allocated
   */
  plan(object: KubernetesObject | undefined, old: KubernetesObject | undefined): TransactionPart;
}

/** Keyed by `resource.group`. */
export type Allocators = ReadonlyMap<string, Allocator>;
