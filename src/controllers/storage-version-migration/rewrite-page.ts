/**
 * Rewrites one page of a resource's objects with an empty merge patch. The API server applies it to the object's latest
 * state, so no concurrent write is lost, and stores the result in the current storage version and encryption key.
 */
import { ApiError } from '../../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ApiClient } from '../../client/types.ts';

export const pageSize = 50;
/** The maximum number of concurrent patches. It is small because each object may exceed a megabyte. */
const batchSize = 10;
/** Status codes below 500 for which a retry may succeed. */
const transientCodes: ReadonlySet<number> = new Set([401, 404, 408, 409, 429]);

export interface Progress {
  /** Token of the next page; absent before the first and after the last. */
  readonly next?: string | undefined;
  readonly objects: number;
}

/**
 * Thrown if the API server rejects the rewrite of an object with a status code below 500 that is not in
 * `transientCodes`.
 */
export class RewriteRefused extends Error {
  override readonly name = 'RewriteRefused';
}

export async function currentRevision(client: ApiClient, resource: GroupVersionResource): Promise<string> {
  return (await client.list(resource, { limit: 1, headSuffices: () => true })).resourceVersion;
}

/**
 * Rewrites the next page. Objects that were written after `startRevision` are skipped, so a new leader does not repeat
 * its predecessor's work.
 *
 * @throws RewriteRefused, or another error that a retry may overcome
 */
export async function rewritePage(
  client: ApiClient,
  resource: GroupVersionResource,
  startRevision: string,
  progress: Progress,
): Promise<Progress> {
  const page = await listPage(client, resource, progress.next);
  const old = page.items.filter(({ metadata }) => BigInt(metadata!.resourceVersion!) <= BigInt(startRevision));
  for (let done = 0; done < old.length; done += batchSize)
    await Promise.all(old.slice(done, done + batchSize).map((object) => rewriteObject(client, resource, object)));
  return { next: page.continue || undefined, objects: progress.objects + page.items.length };
}

async function listPage(client: ApiClient, resource: GroupVersionResource, next: string | undefined) {
  const list = (token: string | undefined) =>
    client.list(resource, { limit: pageSize, continue: token, headSuffices: () => true });
  try {
    return await list(next);
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== 410) throw error;
    // The list's revision was compacted. Continuing at a newer one misses nothing that needs a rewrite.
    return list(error.metadata.continue);
  }
}

async function rewriteObject(client: ApiClient, resource: GroupVersionResource, object: TypedObject): Promise<void> {
  const { namespace, name = '' } = object.metadata!;
  try {
    await client.patch(resource, { namespace, name }, 'merge', {});
  } catch (cause) {
    if (!(cause instanceof ApiError)) throw cause;
    // Ignore NotFound only if the error names the object. Otherwise it means that the version is no longer served, and
    // the object may still exist.
    if (cause.code === 404 && cause.details?.name === name) return;
    const message = `cannot rewrite "${keyOf(object)}": ${cause.message}`;
    const isTransient = cause.code >= 500 || transientCodes.has(cause.code);
    throw isTransient ? new Error(message, { cause }) : new RewriteRefused(message, { cause });
  }
}
