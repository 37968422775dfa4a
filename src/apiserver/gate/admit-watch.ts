/** Rejects or ends the watches of remote clients while this master's replica may be stale. */
import { ApiError } from '../../api/status.ts';
import type { Serving } from '../../lib/cluster-protocol/serving.ts';

const retryAfterSeconds = 1;

/**
 * Returns the signal that ends the watch, or undefined if `serving` is undefined.
 *
 * @throws ApiError ServiceUnavailable while the replica may be stale
 */
export function admitWatch(serving: Serving | undefined): AbortSignal | undefined {
  const reason = serving?.staleReason();
  if (reason !== undefined) throw watchUnavailable(reason);
  return serving?.watchSignal();
}

export function watchUnavailable(reason = 'this master was cut off from the other masters'): ApiError {
  const message = `${reason}: resume the watch on another master, from the last resourceVersion`;
  return new ApiError('ServiceUnavailable', message, { retryAfterSeconds });
}
