import type { GroupVersionResource } from '../../api/types.ts';

/**
 * A resource that supports list, watch and delete, as garbage collection and namespace deletion require. A
 * `ResourceDefinition` satisfies it.
 */
export interface DeletableResource extends GroupVersionResource {
  readonly kind: string;
  readonly namespaced: boolean;
}
