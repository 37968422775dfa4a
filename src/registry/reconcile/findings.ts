/** Finds the differences between the nodes' disks and the cluster's records. Pure. */
import type { UnrecordedLayer } from '../../api/image-registry/reports.ts';
import type { Digest } from '../digest.ts';
import { imageKey, isPushed, type ManifestCopy } from './manifest-copy.ts';
import type { Disk, Survey } from './survey.ts';

/**
 * Returns the images that have a manifest copy from another epoch on a node's disk but no Image object, newest first.
 */
export function lostImages({ disks, images }: Survey): ManifestCopy[] {
  const present = new Set(images.map(({ metadata, spec }) => imageKey(metadata?.namespace, spec)));
  const lost = new Map<string, ManifestCopy>();
  for (const copy of disks.flatMap(({ earlier }) => [...earlier.values()])) {
    const key = imageKey(copy.namespace, copy.spec);
    if (present.has(key)) continue;
    const other = lost.get(key) ?? copy;
    const [tags, blobs] = [union(copy.tags, other.tags), union(copy.blobs, other.blobs)];
    lost.set(key, { ...copy, tags, blobs });
  }
  return [...lost.values()].sort((a, b) => b.pushedAt.localeCompare(a.pushedAt));
}

/** Returns the blobs that the manifests of pushed images reference, whether or not they have a record. */
export function namedBlobs({ images }: Pick<Survey, 'images'>): Set<Digest> {
  return new Set(images.filter(isPushed).flatMap(({ spec }) => spec.blobs ?? []));
}

/**
 * Returns the blob files that have no record and must be kept. A file that is known in this epoch is excluded, because
 * its record was deleted on purpose or its push did not finish, unless a pushed or lost image still references it.
 */
export function unrecordedLayers(survey: Survey): UnrecordedLayer[] {
  const recorded = new Set(survey.blobs.map(({ spec }) => spec.digest));
  const named = namedBlobs(survey).union(new Set(lostImages(survey).flatMap(({ blobs }) => blobs)));
  const found = new Map<Digest, UnrecordedLayer>();
  for (const { node, blobs } of survey.disks)
    for (const { digest, sizeBytes, isKnown } of blobs.values()) {
      if (recorded.has(digest) || (isKnown && !named.has(digest))) continue;
      const nodes = [...(found.get(digest)?.nodes ?? []), node.name].sort();
      found.set(digest, { digest, sizeBytes, nodes, hasImage: named.has(digest) });
    }
  return [...found.values()];
}

export function disksWith({ disks }: Pick<Survey, 'disks'>, digest: Digest): Disk[] {
  return disks.filter(({ blobs }) => blobs.has(digest));
}

function union(a: readonly string[], b: readonly string[]): string[] {
  return [...new Set([...a, ...b])];
}
