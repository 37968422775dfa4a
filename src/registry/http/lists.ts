/** The listing endpoints: tags, referrers and repositories. */
import { type ManifestFacts, mediaTypes, readManifest } from '../catalog/manifest.ts';
import type { Digest } from '../digest.ts';
import type { Holdings } from '../holdings.ts';
import { RegistryError } from '../registry-error.ts';
import { fullName } from '../repository.ts';
import { answerJson, type Call, mustBeAllowed, pageOf, type RepositoryCall } from './call.ts';

const maxEntries = 10_000;

/** Serves `/v2/NAME/tags/list`. A repository exists as long as it has a tag or a manifest. */
export async function answerTags({ catalog }: Holdings, call: RepositoryCall): Promise<void> {
  const { repository, path } = call;
  await mustBeAllowed(call, 'get', repository);
  const tags = (await catalog.tags(repository.namespace, repository.name)).map(({ spec }) => spec.tag);
  if (tags.length === 0 && (await catalog.images(repository.namespace, repository.name)).length === 0)
    throw new RegistryError('NAME_UNKNOWN', `there is no repository ${fullName(repository)}`);
  answerJson(call, { name: path, tags: pageOf(call, `/v2/${path}/tags/list`, tags, maxEntries) });
}

/** Serves `/v2/NAME/referrers/DIGEST`: signatures, SBOMs and the like. The subject itself need not exist. */
export async function answerReferrers({ catalog }: Holdings, call: RepositoryCall, subject: Digest): Promise<void> {
  await mustBeAllowed(call, 'get', call.repository);
  const found = await catalog.referrers(call.repository, subject);
  const all = await Promise.all(
    found.map(async (image) => {
      const { digest, mediaType, sizeBytes } = image.spec;
      const { artifactType, annotations }: ManifestFacts = readManifest(await catalog.manifest(image), mediaType);
      return { mediaType, digest, size: sizeBytes, artifactType, annotations };
    }),
  );
  const wanted = call.query.get('artifactType');
  const manifests = wanted === null || wanted === '' ? all : all.filter(({ artifactType }) => artifactType === wanted);
  answerJson(
    call,
    { schemaVersion: 2, mediaType: mediaTypes.index, manifests },
    { 'content-type': mediaTypes.index, ...(manifests !== all && { 'oci-filters-applied': 'artifactType' }) },
  );
}

/** `/v2/_catalog`: repositories with tags, in the namespaces from which the user may pull. */
export async function answerRepositories({ catalog }: Holdings, call: Call): Promise<void> {
  const { access, user } = call;
  const all = (await catalog.allTags()).map(
    ({ metadata, spec }) => [metadata?.namespace ?? '', spec.repository] as const,
  );
  const namespaces = [...new Set(all.map(([namespace]) => namespace))];
  const allowed = new Set<string>();
  await Promise.all(
    namespaces.map(async (namespace) => {
      if (await access.may(user, 'get', namespace)) allowed.add(namespace);
    }),
  );
  const names = all.filter(([namespace]) => allowed.has(namespace)).map(([namespace, name]) => `${namespace}/${name}`);
  answerJson(call, { repositories: pageOf(call, '/v2/_catalog', [...new Set(names)], maxEntries) });
}
