/** Waits for the grace period and the finalizers of a deleted object. */
import { ApiError, isReason } from '../../api/status.ts';
import type { TypedObject } from '../../api/types.ts';
import { CliError } from '../cli-error.ts';
import type { ApiSession, ObjectLocation } from './api-session.ts';
import { deletionBlockers } from './deletion-blockers.ts';
import { typeName } from './results.ts';

const quietMs = 2_000;
/** Limits the explanations for one object, because a namespace's conditions change with every removed object. */
const maxLines = 12;

/**
 * Waits until the object with this `uid` is gone, even if a new one has taken its name. It only warns if the server
 * does not allow the list or watch. A long wait is explained on standard error. `deleted` is the object as the deletion
 * returned it. @throws CliError when `timeout` aborts
 */
export async function waitUntilDeleted(
  session: ApiSession,
  location: ObjectLocation,
  uid: string | undefined,
  timeout: AbortSignal | undefined,
  deleted?: TypedObject,
): Promise<void> {
  const label = `${typeName(location.resource)}/${location.name}`;
  const progress = `waiting for the grace period and finalizers of ${label} (--wait=false skips this)\n`;
  let latest = deleted;
  /** The lines that have been printed. It is empty during the quiet time. */
  const told = new Set<string>();
  const explain = () => {
    const blockers = latest ? deletionBlockers(label, latest).map((line) => `  ${line}\n`) : [];
    for (const line of [progress, ...blockers]) {
      if (told.has(line) || told.size >= maxLines) continue;
      told.add(line);
      process.stderr.write(line);
    }
  };
  const onSeen = (object: TypedObject) => {
    latest = object;
    if (told.size > 0) explain();
  };
  const timer = setTimeout(explain, quietMs);
  try {
    while (!(await watchOnce(session, location, uid, timeout, onSeen))) timeout?.throwIfAborted();
  } catch (error) {
    if (timeout?.aborted) explain();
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
  onSeen: (object: TypedObject) => void,
): Promise<boolean> {
  const selection = { namespace, fieldSelector: `metadata.name=${name.replace(/[\\,=]/g, '\\$&')}`, signal };
  try {
    const { items, resourceVersion } = await client.list(resource, selection);
    const listed = items.find(({ metadata }) => metadata?.uid === uid);
    if (!listed) return true;
    onSeen(listed);
    for await (const event of client.watch(resource, { ...selection, resourceVersion })) {
      if (event.type === 'DELETED') return true;
      if (event.type === 'MODIFIED') onSeen(event.object);
      if (event.type === 'ERROR' && event.object.code !== 410) throw ApiError.fromStatus(event.object);
    }
    return false;
  } catch (error) {
    // The resource type no longer exists: its CustomResourceDefinition was deleted, and the object with it.
    if (isReason(error, 'NotFound')) return true;
    throw error;
  }
}
