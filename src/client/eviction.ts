import type { Eviction } from '../api/generated/types/policy-v1.ts';
import type { ObjectKey } from './types.ts';

/**
 * Returns the Eviction to post for a pod. A `uid` becomes a precondition, which protects a newer pod of the same name.
 */
export function evictionOf({ namespace, name, uid }: ObjectKey & { readonly uid?: string | undefined }): Eviction {
  return {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { namespace, name },
    ...(uid !== undefined && { deleteOptions: { preconditions: { uid } } }),
  };
}
