/** Writes records for images and layers that only the nodes have. Adoption passes the same checks as a push. */
import { Readable } from 'node:stream';
import type { Outcome } from '../../api/image-registry/reports.ts';
import type { DiskStore } from '../blobs/node-store.ts';
import { mediaTypes, readManifest } from '../catalog/manifest.ts';
import { type Digest, digestOf } from '../digest.ts';
import type { Holdings } from '../holdings.ts';
import { RegistryError } from '../registry-error.ts';
import { fullName, isTag, parseRepository, type Repository } from '../repository.ts';
import { disksWith, unrecordedLayers } from './findings.ts';
import { imageKey, type ManifestCopy } from './manifest-copy.ts';
import { adoptableImages } from './report.ts';
import { ifUnsupported, type Survey } from './survey.ts';

/** The maximum number of layers in the manifest that `adoptLayers` creates. */
const maxLooseLayers = 5_000;
const emptyConfig = Buffer.from('{}');

export interface Adoption {
  readonly holdings: Holdings;
  readonly store: DiskStore;
  readonly survey: Survey;
  /** Checks the right to push, and creates the namespace if it does not exist. */
  readonly prepare: (repository: Repository) => Promise<void>;
  readonly dryRun: boolean;
}

export interface ImageChoice {
  readonly includes: (repository: Repository) => boolean;
  /**
   * Whether a tag that points to another image is moved to the adopted image or left as it is. If undefined, an image
   * with such a tag is not adopted.
   */
  readonly tags: 'move' | 'keep' | undefined;
}

export async function* adoptImages(adoption: Adoption, choice: ImageChoice): AsyncGenerator<Outcome> {
  const copies = (await adoptableImages(adoption.holdings.catalog, adoption.survey)).filter(({ namespace, spec }) =>
    choice.includes({ namespace, name: spec.repository }),
  );
  for (const copy of partsFirst(withUniqueTags(copies))) {
    const name = imageKey(copy.namespace, copy.spec);
    yield await adoptImage(adoption, copy, choice).then(
      (detail): Outcome => ({ name, result: 'adopted', detail }),
      (error: Error): Outcome => ({ name, result: 'failed', detail: error.message }),
    );
  }
}

/**
 * Adopts the layers whose manifest is unknown as the layers of one artifact, which can be pulled and deleted as usual.
 */
export async function* adoptLayers(adoption: Adoption, repository: Repository, tag: string): AsyncGenerator<Outcome> {
  const { holdings, survey, prepare, dryRun } = adoption;
  const loose = unrecordedLayers(survey).filter(({ hasImage }) => !hasImage);
  if (loose.length === 0) return;
  const target = `${fullName(repository)}:${tag}`;
  if (await holdings.catalog.tag(repository, tag))
    throw new RegistryError('DENIED', `the tag ${target} already exists: choose another tag`, { status: 409 });
  if (!dryRun) await prepare(repository);
  const layers: object[] = [];
  for (const { digest, sizeBytes } of loose) {
    try {
      if (layers.length === maxLooseLayers) throw new Error(`${target} is full: adopt the rest under another tag`);
      if (!dryRun) await adoptBlob(adoption, repository, digest);
      layers.push({ mediaType: 'application/octet-stream', digest, size: sizeBytes });
      yield { name: digest, result: 'adopted', detail: `a layer of ${target}` };
    } catch (error) {
      yield { name: digest, result: 'failed', detail: (error as Error).message };
    }
  }
  if (dryRun || layers.length === 0) return;
  const config = {
    mediaType: 'application/vnd.oci.empty.v1+json',
    digest: digestOf('sha256', emptyConfig),
    size: emptyConfig.length,
  };
  const upload = await holdings.blobs.begin();
  await holdings.blobs.append(upload, 0, Readable.from([emptyConfig]));
  await holdings.commit(repository, upload, config.digest);
  const artifactType = 'application/vnd.trimast.adopted-layers.v1';
  const content = Buffer.from(
    JSON.stringify({ schemaVersion: 2, mediaType: mediaTypes.image, artifactType, config, layers }),
  );
  await holdings.push(repository, digestOf('sha256', content), content, readManifest(content, undefined), [tag]);
}

/** Adopts one image, unless this is a dry run, and returns a description of the tags that it receives. */
async function adoptImage(adoption: Adoption, copy: ManifestCopy, choice: ImageChoice): Promise<string> {
  const { holdings, survey, prepare, dryRun } = adoption;
  const { namespace, spec, blobs } = copy;
  const repository = parseRepository(`${namespace}/${spec.repository}`);
  const content = await holdings.catalog.manifest({ spec });
  const missing = blobs.find((digest) => disksWith(survey, digest).length === 0);
  if (missing) throw new Error(`layer ${missing} was not found on any ready node whose disk could be read`);
  const taken: string[] = [];
  for (const tag of copy.tags) {
    const current = await holdings.catalog.tag(repository, tag);
    if (current && current.spec.digest !== spec.digest) taken.push(tag);
  }
  if (taken.length > 0 && !choice.tags)
    throw new Error(`tag ${taken.join(', ')} names another image now: choose --tags move or --tags keep`);
  const tags = copy.tags.filter((tag) => isTag(tag) && (choice.tags === 'move' || !taken.includes(tag)));
  if (!dryRun) {
    await prepare(repository);
    for (const digest of blobs) await adoptBlob(adoption, repository, digest);
    await holdings.push(repository, spec.digest, content, readManifest(content, spec.mediaType), tags);
  }
  return tags.length === 0 ? 'untagged' : `tags: ${tags.join(', ')}`;
}

async function adoptBlob({ holdings, store, survey }: Adoption, repository: Repository, digest: Digest): Promise<void> {
  const verified = await Promise.allSettled(
    disksWith(survey, digest).map(async ({ node, blobs }) => {
      await store.verify?.(node, digest).catch(ifUnsupported);
      return { node: node.name, sizeBytes: blobs.get(digest)!.sizeBytes };
    }),
  );
  const intact = verified.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  const blob = intact[0] && { digest, sizeBytes: intact[0].sizeBytes, nodes: intact.map(({ node }) => node) };
  if (!blob || !(await holdings.adopt(repository, blob)))
    throw new Error(`no node could confirm that it has an intact copy of ${digest}`);
}

/** If several manifest copies have the same tag, keeps it only on the newest. `copies` must be sorted newest first. */
function withUniqueTags(copies: readonly ManifestCopy[]): ManifestCopy[] {
  const claimed = new Set<string>();
  return copies.map((copy) => {
    const keyOf = (tag: string) => `${copy.namespace}/${copy.spec.repository}:${tag}`;
    const tags = copy.tags.filter((tag) => !claimed.has(keyOf(tag)));
    for (const tag of tags) claimed.add(keyOf(tag));
    return { ...copy, tags };
  });
}

/** Sorts platform manifests before their index, which is accepted only after them. */
function partsFirst(copies: readonly ManifestCopy[]): ManifestCopy[] {
  const left = new Map(copies.map((copy) => [imageKey(copy.namespace, copy.spec), copy]));
  const ordered: ManifestCopy[] = [];
  const visit = (key: string) => {
    const copy = left.get(key);
    if (!copy) return;
    left.delete(key);
    const { repository, manifests = [] } = copy.spec;
    for (const digest of manifests) visit(imageKey(copy.namespace, { repository, digest }));
    ordered.push(copy);
  };
  for (const key of left.keys()) visit(key);
  return ordered;
}
