/** Builds the report of `trimast image check`, and finds the images that can be adopted. */
import type { RegistryReport, ReportedImage } from '../../api/image-registry/reports.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { readManifest } from '../catalog/manifest.ts';
import type { Digest } from '../digest.ts';
import { neededKey } from '../upkeep/plan.ts';
import { disksWith, lostImages, unrecordedLayers } from './findings.ts';
import { copiesOf, imageKey, type ManifestCopy } from './manifest-copy.ts';
import { type Survey, type SurveyOptions, takeSurvey } from './survey.ts';

/** `allNodes`: the names of all Node objects. */
export async function checkRegistry(options: SurveyOptions, allNodes: readonly string[]): Promise<RegistryReport> {
  const { catalog } = options;
  // Check only images that existed beforehand: one pushed while the disks are read would seem to lack its layers.
  const settled = new Set((await catalog.allImages()).map(({ metadata, spec }) => imageKey(metadata?.namespace, spec)));
  const readyNodes = await options.nodes();
  const ready = new Set(readyNodes.map(({ name }) => name));
  const survey = await takeSurvey({ ...options, nodes: async () => readyNodes });
  const records = new Map(
    survey.blobs.map(({ metadata, spec }) => [neededKey(metadata?.namespace, spec.digest), spec]),
  );
  const onDisks = new Set(survey.disks.flatMap(({ blobs }) => [...blobs.keys()]));
  const describe = ({ namespace, spec, tags, pushedAt }: ManifestCopy, missing: readonly Digest[]): ReportedImage => ({
    image: imageKey(namespace, spec),
    tags,
    pushedAt,
    missingLayers: missing.map((digest) => ({ digest, nodes: records.get(neededKey(namespace, digest))?.nodes ?? [] })),
  });
  const unrecorded = unrecordedLayers(survey);
  const adoptable = new Set(unrecorded.map(({ digest }) => digest));
  const incompleteImages: ReportedImage[] = [];
  for (const [key, copy] of copiesOf(survey)) {
    if (!settled.has(key)) continue;
    const missing = [
      ...copy.blobs.filter((digest) => !onDisks.has(digest)),
      ...(await blobsWithoutRecord(catalog, copy)).filter((digest) => !adoptable.has(digest)),
    ];
    if (missing.length > 0) incompleteImages.push(describe(copy, missing));
  }
  return {
    unreadNodes: [
      ...[...survey.silent].map(([node, reason]) => ({ node, reason })),
      ...allNodes.filter((node) => !ready.has(node)).map((node) => ({ node, reason: 'it is not Ready' })),
    ],
    incompleteImages,
    adoptableImages: (await adoptableImages(catalog, survey)).map((copy) =>
      describe(
        copy,
        copy.blobs.filter((digest) => disksWith(survey, digest).length === 0),
      ),
    ),
    unrecordedLayers: unrecorded,
  };
}

/**
 * Returns the images that exist only on the nodes' disks, and those with layers that are on a disk but have no record
 * in any namespace.
 */
export async function adoptableImages(catalog: Catalog, survey: Survey): Promise<ManifestCopy[]> {
  const found = lostImages(survey);
  // Consider only layers that no namespace owns, because naming a digest in a manifest gives no right to that layer.
  const unowned = new Set(unrecordedLayers(survey).map(({ digest }) => digest));
  for (const copy of copiesOf(survey).values()) {
    const blobs = (await blobsWithoutRecord(catalog, copy)).filter((digest) => unowned.has(digest));
    if (blobs.length > 0) found.push({ ...copy, blobs });
  }
  return found;
}

/** Returns the image's blobs that lack a record. Layers with their own URLs need none. */
async function blobsWithoutRecord(catalog: Catalog, { spec, blobs }: ManifestCopy): Promise<Digest[]> {
  const all = spec.blobs ?? [];
  if (all.length === blobs.length) return [];
  const needed = await catalog
    .manifest({ spec })
    .then((content) => readManifest(content, spec.mediaType).neededBlobs)
    .catch(() => all);
  return needed.filter((digest) => !blobs.includes(digest));
}
