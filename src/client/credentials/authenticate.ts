/** Runs a request with the current credentials, and once more if they were rejected and have changed since. */
import { ApiError, isReason } from '../../api/status.ts';
import type { ClusterAccess } from '../kubeconfig.ts';
import { type CredentialSource, type Credentials, sameCredentials } from './source.ts';

/**
 * Calls `send` with the credentials. A retry after a 401 is safe even for a write, because the server has not executed
 * the request.
 */
export async function withCredentials<T>(
  access: ClusterAccess,
  signal: AbortSignal | undefined,
  send: (credentials: Credentials) => Promise<T>,
): Promise<T> {
  const source = access.credentials;
  if (!source) return send(access);
  const first = await obtain(source, signal);
  try {
    return await send(first);
  } catch (error) {
    if (!isReason(error, 'Unauthorized')) throw error;
    source.reject(first);
    const second = await obtain(source, signal);
    if (sameCredentials(first, second)) throw error;
    return send(second);
  }
}

/** @throws ApiError Unauthorized, or the signal's reason */
async function obtain(source: CredentialSource, signal: AbortSignal | undefined): Promise<Credentials> {
  signal?.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<Credentials>();
  const onAbort = () => reject(signal?.reason);
  signal?.addEventListener('abort', onAbort, { once: true });
  source.get().then(resolve, (error: Error) => reject(new ApiError('Unauthorized', error.message)));
  try {
    return await promise;
  } finally {
    signal?.removeEventListener('abort', onAbort);
  }
}
