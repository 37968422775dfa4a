/** Manifests: `/v2/NAME/manifests/REFERENCE`, by digest or tag. */

import { readManifest } from '../catalog/manifest.ts';
import { readManifestContent } from '../catalog/manifest-content.ts';
import { algorithmOf, type Digest, digestOf, isDigest } from '../digest.ts';
import type { Holdings } from '../holdings.ts';
import { RegistryError } from '../registry-error.ts';
import { fullName, isTag } from '../repository.ts';
import { answer, mustBeAllowed, type RepositoryCall, whileMoving } from './call.ts';

export async function answerManifest(holdings: Holdings, call: RepositoryCall, reference: string): Promise<void> {
  if (reference.includes(':') && !isDigest(reference))
    throw new RegistryError('DIGEST_INVALID', `"${reference}" is not a valid digest`);
  if (!isDigest(reference) && !isTag(reference))
    throw new RegistryError('MANIFEST_INVALID', `"${reference}" is not a valid tag`);
  switch (call.method) {
    case 'GET':
    case 'HEAD':
      return send(holdings, call, reference);
    case 'PUT':
      return put(holdings, call, reference);
    case 'DELETE':
      return remove(holdings, call, reference);
  }
  throw new RegistryError('UNSUPPORTED', `${call.method} is not supported for manifests`);
}

async function send(holdings: Holdings, call: RepositoryCall, reference: string): Promise<void> {
  const { repository, method } = call;
  await mustBeAllowed(call, 'get', repository);
  const { catalog } = holdings;
  const digest = isDigest(reference) ? reference : (await catalog.tag(repository, reference))?.spec.digest;
  const image = digest === undefined ? undefined : await catalog.image(repository, digest);
  if (!image) throw unknown(call, reference);
  const headers = {
    'content-type': image.spec.mediaType,
    'content-length': image.spec.sizeBytes,
    'docker-content-digest': image.spec.digest,
    etag: `"${image.spec.digest}"`,
  };
  answer(call, 200, headers, method === 'HEAD' ? undefined : await catalog.manifest(image));
}

async function put(holdings: Holdings, call: RepositoryCall, reference: string): Promise<void> {
  const { repository, query, request, access, user } = call;
  await mustBeAllowed(call, 'create', repository);
  await holdings.prepare(repository.namespace, (namespace) => access.mayCreateNamespace(user, namespace));
  const tags = [...(isDigest(reference) ? [] : [reference]), ...query.getAll('tag')];
  const wrong = tags.find((tag) => !isTag(tag));
  if (wrong !== undefined) throw new RegistryError('MANIFEST_INVALID', `"${wrong}" is not a valid tag`);
  const content = await whileMoving(call, () => readManifestContent(request));
  const digest = digestOf(isDigest(reference) ? algorithmOf(reference) : 'sha256', content);
  if (isDigest(reference) && digest !== reference)
    throw new RegistryError('DIGEST_INVALID', `the uploaded manifest has the digest ${digest}, not ${reference}`);
  const facts = readManifest(content, request.headers['content-type']);
  await holdings.push(repository, digest, content, facts, tags);
  answer(call, 201, {
    location: `/v2/${call.path}/manifests/${digest}`,
    'docker-content-digest': digest,
    ...(facts.subject && { 'oci-subject': facts.subject }),
    ...(query.has('tag') && { 'oci-tag': tags.join(', ') }),
  });
}

async function remove(holdings: Holdings, call: RepositoryCall, reference: string): Promise<void> {
  const { repository } = call;
  await mustBeAllowed(call, 'delete', repository);
  const removed = isDigest(reference)
    ? await holdings.removeManifest(repository, reference)
    : await holdings.removeTag(repository, reference);
  if (!removed) throw unknown(call, reference);
  answer(call, 202);
}

function unknown({ repository }: RepositoryCall, reference: string | Digest): RegistryError {
  return new RegistryError(
    'MANIFEST_UNKNOWN',
    `${fullName(repository)} has no ${isDigest(reference) ? 'manifest' : 'tag'} ${reference}`,
  );
}
