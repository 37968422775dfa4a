/** Waits for the grace period and the finalizers of a deleted object. */
import { ApiError, isReason } from '../../api/status.ts';
import { CliError } from '../cli-error.ts';
import type { ApiSession, ObjectLocation } from './api-session.ts';
import { typeName } from './results.ts';

const quietMs = 5_000;

/**
 * Waits until the object with this `uid` is gone, even if a new one has taken its name. It only warns if the server
 * does not allow the list or watch. @throws CliError when `timeout` aborts
 */
export async function waitUntilDeleted(
  session: ApiSession,
  location: ObjectLocation,
  uid: string | undefined,
  timeout: AbortSignal | undefined,
): Promise<void> {
  const label = `${typeName(location.resource)}/${location.name}`;
  const progress = `waiting for the grace period and finalizers of ${label} (--wait=false skips this)\n`;
  const timer = setTimeout(() => process.stderr.write(progress), quietMs);
  try {
    while (!(await watchOnce(session, location, uid, timeout))) timeout?.throwIfAborted();
  } catch (error) {
    if (timeout?.aborted) throw new CliError(`timed out waiting for ${label} to be removed; its deletion continues`);
    if (!isReason(error, 'Forbidden') && !isReason(error, 'MethodNotAllowed')) throw error;
    session.warn(`cannot wait for the removal of ${label}: ${(error as Error).message}`);
  } finally {
    clearTimeout(timer);
  }
}

/** Returns false if the watch ended before the object was gone. */
async function watchOnce(
  { client }: ApiSession,
  { resource, namespace, name }: ObjectLocation,
  uid: string | undefined,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const selection = { namespace, fieldSelector: `metadata.name=${name.replace(/[\\,=]/g, '\\$&')}`, signal };
  try {
    const { items, resourceVersion } = await client.list(resource, selection);
    if (!items.some(({ metadata }) => metadata?.uid === uid)) return true;
    for await (const event of client.watch(resource, { ...selection, resourceVersion })) {
      if (event.type === 'DELETED') return true;
      if (event.type === 'ERROR' && event.object.code !== 410) throw ApiError.fromStatus(event.object);
    }
    return false;
  } catch (error) {
    // The resource type no longer exists: its CustomResourceDefinition was deleted, and the object with it.
    if (isReason(error, 'NotFound')) return true;
    throw error;
  }
}
