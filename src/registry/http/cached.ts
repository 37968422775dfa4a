/**
 * Serves cached images to nodes and cluster administrators at `/v2/PATH/(manifests|blobs)/REFERENCE?ns=REGISTRY`,
 * containerd's mirror request. A tag's digest is returned in `Docker-Content-Digest`. If the upstream registry is
 * unavailable, {@link earlierHeaders} give the time of its last response and the reason.
 */
import type { ImageCache } from '../cache/image-cache.ts';
import { isDigest } from '../digest.ts';
import { RegistryError } from '../registry-error.ts';
import { isRepositoryName, isTag } from '../repository.ts';
import { answerBlob } from '../sharing/answer-blob.ts';
import { earlierHeaders } from '../sharing/cache-client.ts';
import { answer, type Call, whileMoving } from './call.ts';

const mayAsk = ['system:nodes', 'system:masters', 'trimast:masters'];

export interface CachedPath {
  /** The repository path, without the registry host. */
  readonly path: string;
  readonly what: string;
  readonly reference: string;
}

export async function answerCached(cache: ImageCache, call: Call, registry: string, asked: CachedPath): Promise<void> {
  const { user, method, request, response } = call;
  const { path, what, reference } = asked;
  if (!mayAsk.some((group) => user.groups.includes(group)))
    throw new RegistryError('DENIED', `only nodes and cluster administrators may pull cached images of ${registry}`);
  if ((method !== 'GET' && method !== 'HEAD') || (what !== 'manifests' && what !== 'blobs'))
    throw new RegistryError('UNSUPPORTED', `${method} on ${what} is not supported for images of ${registry}`);
  if (!isRepositoryName(path) || !(isDigest(reference) || isTag(reference)))
    throw new RegistryError('NAME_INVALID', `"${path}:${reference}" is not a valid image name for ${registry}`);
  const name = { registry, path };
  if (method === 'GET' && isDigest(reference)) {
    const blob = await cache.open(name, what, reference);
    return whileMoving(call, () => answerBlob(request, response, reference, blob));
  }
  const { digest, earlier } = await cache.resolve(name, reference);
  answer(call, 200, {
    'docker-content-digest': digest,
    ...(earlier && {
      [earlierHeaders.at]: new Date(earlier.atMs).toISOString(),
      [earlierHeaders.reason]: encodeURIComponent(earlier.reason),
    }),
  });
}
