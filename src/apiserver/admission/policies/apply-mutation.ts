/** Applies the result of a mutation's expression to an object. */
import { misplacedTypes } from '../../../api/cel/mutation.ts';
import { type FieldType, MergeError, mergeUnowned } from '../../../api/managed-fields/index.ts';
import { applyJsonPatch, FailedTest } from '../../../api/patch/json-patch.ts';
import { ApiError } from '../../../api/status.ts';
import type { KubernetesObject } from '../../../api/types.ts';
import { ListValue, MapValue, unwrap, type Value } from '../../../lib/cel/index.ts';

/** A failed mutation. The policy's failurePolicy decides whether the request is rejected. */
export class MutationError extends Error {}

/**
 * Returns the mutated object, which the caller must still decode. `object` is not modified.
 *
 * @throws MutationError
 */
export function applyMutation(patchType: string, value: Value, object: KubernetesObject, type: FieldType): unknown {
  return patchType === 'JSONPatch' ? patched(value, object) : merged(value, object, type);
}

function merged(value: Value, object: KubernetesObject, type: FieldType): unknown {
  checkTypes(value);
  const { apiVersion, kind } = object;
  try {
    return mergeUnowned(type, object, { ...(unwrap(value) as object), apiVersion, kind });
  } catch (error) {
    if (!(error instanceof MergeError)) throw error;
    throw new MutationError(`error applying patch: ${error.message}`, { cause: error });
  }
}

function patched(value: Value, object: KubernetesObject): unknown {
  for (const operation of value instanceof ListValue ? value : []) {
    if (operation instanceof MapValue) checkTypes(operation.get('value') ?? null);
  }
  try {
    return applyJsonPatch(object, unwrap(value));
  } catch (error) {
    // A failed `test` operation is not an error: policies use it to make a patch conditional.
    if (error instanceof FailedTest) return object;
    if (!(error instanceof ApiError)) throw error;
    throw new MutationError(`JSON Patch: ${error.message}`, { cause: error });
  }
}

function checkTypes(value: Value): void {
  const misplaced = misplacedTypes(value);
  if (misplaced.length > 0) throw new MutationError(`type mismatch: ${misplaced.join('\n')}`);
}
