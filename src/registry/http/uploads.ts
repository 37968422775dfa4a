/**
 * Serves blob uploads at `/v2/NAME/blobs/uploads/`: in one request, in two, in sequential chunks of any size, or as a
 * mount of an existing blob. An interrupted upload can be resumed through any master; GET returns its offset.
 */
import type { Digest } from '../digest.ts';
import { isDigest } from '../digest.ts';
import type { Holdings } from '../holdings.ts';
import { RegistryError } from '../registry-error.ts';
import { parseRepository } from '../repository.ts';
import { answer, mustBeAllowed, type RepositoryCall, whileMoving } from './call.ts';
import { chunkStart } from './range.ts';

export async function answerUpload(holdings: Holdings, call: RepositoryCall, upload: string): Promise<void> {
  await mustBeAllowed(call, 'create', call.repository);
  if (upload === '') {
    if (call.method === 'POST') return begin(holdings, call);
    throw new RegistryError('UNSUPPORTED', 'an upload must be started with POST');
  }
  switch (call.method) {
    case 'GET':
    case 'HEAD':
      return answer(call, 204, progress(call, upload, await holdings.blobs.offset(upload)));
    case 'PATCH':
      return answer(call, 202, progress(call, upload, await append(holdings, call, upload)));
    case 'PUT': {
      const digest = digestIn(call);
      await append(holdings, call, upload);
      return finish(holdings, call, upload, digest);
    }
    case 'DELETE':
      await holdings.blobs.cancel(upload);
      return answer(call, 204);
  }
  throw new RegistryError('UNSUPPORTED', `${call.method} is not supported for uploads`);
}

async function begin(holdings: Holdings, call: RepositoryCall): Promise<void> {
  const { repository, query, access, user } = call;
  await holdings.prepare(repository.namespace, (namespace) => access.mayCreateNamespace(user, namespace));
  const mounted = query.get('mount');
  if (mounted !== null && isDigest(mounted) && (await mount(holdings, call, mounted))) return created(call, mounted);
  const upload = await holdings.blobs.begin();
  if (!query.has('digest')) return answer(call, 202, progress(call, upload, 0));
  const digest = digestIn(call);
  await append(holdings, call, upload);
  await finish(holdings, call, upload, digest);
}

/**
 * Mounts the blob from the namespace of the repository that the client names or, if it names none, from any namespace
 * that it may pull from.
 */
async function mount(holdings: Holdings, { repository, query, access, user }: RepositoryCall, digest: Digest) {
  const from = query.get('from');
  const source = from === null || from === '' ? undefined : parseRepository(from);
  return holdings.mount(repository, digest, source?.namespace, (namespace) =>
    access.may(user, 'get', namespace, source?.name),
  );
}

async function append(holdings: Holdings, call: RepositoryCall, upload: string): Promise<number> {
  const { request, repository, signal } = call;
  const offset = chunkStart(request.headers['content-range']);
  try {
    return await whileMoving(call, () => holdings.append(repository.namespace, upload, offset, request, signal));
  } catch (error) {
    const next = error instanceof RegistryError ? error.headers['upload-offset'] : undefined;
    if (next === undefined) throw error;
    const { status, message, code } = error as RegistryError;
    throw new RegistryError(code, message, { status, headers: progress(call, upload, Number(next)) });
  }
}

async function finish(holdings: Holdings, call: RepositoryCall, upload: string, digest: Digest): Promise<void> {
  await holdings.commit(call.repository, upload, digest);
  created(call, digest);
}

function created(call: RepositoryCall, digest: Digest): void {
  answer(call, 201, { location: `/v2/${call.path}/blobs/${digest}`, 'docker-content-digest': digest });
}

function progress({ path }: RepositoryCall, upload: string, offset: number): Record<string, string> {
  return {
    location: `/v2/${path}/blobs/uploads/${upload}`,
    range: `0-${Math.max(0, offset - 1)}`,
    'docker-upload-uuid': upload,
  };
}

function digestIn({ query }: RepositoryCall): Digest {
  const digest = query.get('digest') ?? '';
  if (isDigest(digest)) return digest;
  throw new RegistryError('DIGEST_INVALID', `"${digest}" is not a valid digest: end the upload with ?digest=sha256:…`);
}
