/**
 * A copy of a manifest with its name and tags, stored as JSON on the nodes that have the image's first recorded blob,
 * usually its config. It allows an image to be adopted after the cluster state was restored from a backup, or was lost.
 * Pure.
 */
import { createHash } from 'node:crypto';
import type { Image, ImageBlob, ImageTag } from '../../api/image-registry/types.ts';
import { cacheNamespace, isCached } from '../cache/cached-name.ts';
import { type Digest, isDigest } from '../digest.ts';
import { neededKey } from '../upkeep/plan.ts';

export interface ManifestCopy {
  readonly format: 1;
  readonly namespace: string;
  readonly spec: Image['spec'];
  readonly tags: readonly string[];
  /**
   * The referenced blobs that had a record in the image's namespace. A manifest may also reference blobs to which its
   * namespace has no right.
   */
  readonly blobs: readonly Digest[];
  readonly pushedAt: string;
}

export interface RegistryState {
  readonly blobs: readonly ImageBlob[];
  readonly images: readonly Image[];
  readonly tags: readonly ImageTag[];
}

/** Returns `NAMESPACE/NAME@DIGEST`. */
export function imageKey(
  namespace: string | undefined,
  { repository, digest }: Pick<Image['spec'], 'repository' | 'digest'>,
): string {
  return `${namespace}/${repository}@${digest}`;
}

/** Whether the image was pushed, as opposed to cached. Cached images can be fetched again. */
export function isPushed(image: Image): boolean {
  return image.metadata?.namespace !== cacheNamespace || !isCached(image);
}

/** Returns a copy for each pushed image, keyed by {@link imageKey}. */
export function copiesOf({ blobs, images, tags }: RegistryState): Map<string, ManifestCopy> {
  const recorded = new Set(blobs.map(({ metadata, spec }) => neededKey(metadata?.namespace, spec.digest)));
  const tagsByImage = Map.groupBy(tags, ({ metadata, spec }) => imageKey(metadata?.namespace, spec));
  return new Map(
    images.filter(isPushed).map(({ metadata, spec }) => {
      const namespace = metadata?.namespace ?? '';
      const key = imageKey(namespace, spec);
      const copy: ManifestCopy = {
        format: 1,
        namespace,
        spec,
        tags: (tagsByImage.get(key) ?? []).map((tag) => tag.spec.tag).sort(),
        blobs: (spec.blobs ?? []).filter((digest) => recorded.has(neededKey(namespace, digest))),
        pushedAt: String(metadata?.creationTimestamp ?? ''),
      };
      return [key, copy];
    }),
  );
}

/**
 * Returns a name derived from the image's key, tags and blobs, so that a change to these creates a new copy instead of
 * rewriting one.
 */
export function nameOf({ namespace, spec, tags, blobs }: ManifestCopy): string {
  return createHash('sha256')
    .update(JSON.stringify([imageKey(namespace, spec), tags, blobs]))
    .digest('hex');
}

/**
 * Returns the copies that each node should have, by node and name. An index is placed wherever its platform manifests
 * are.
 */
export function placeCopies(state: RegistryState): Map<string, Map<string, ManifestCopy>> {
  const copies = copiesOf(state);
  const holders = new Map(
    state.blobs.map(({ metadata, spec }) => [neededKey(metadata?.namespace, spec.digest), spec.nodes]),
  );
  const placed = new Map<string, Map<string, ManifestCopy>>();
  for (const copy of copies.values()) {
    const name = nameOf(copy);
    // Iterating a Set also visits the entries added during the loop, which covers nested indexes.
    const parts = new Set([copy]);
    for (const { namespace, spec, blobs } of parts) {
      for (const node of holders.get(neededKey(namespace, blobs[0] ?? '')) ?? [])
        placed.set(node, (placed.get(node) ?? new Map()).set(name, copy));
      for (const digest of spec.manifests ?? []) {
        const part = copies.get(imageKey(namespace, { repository: spec.repository, digest }));
        if (part) parts.add(part);
      }
    }
  }
  return placed;
}

/** Returns undefined if the copy is damaged or has a newer format. */
export function parseCopy(text: string): ManifestCopy | undefined {
  try {
    const copy = JSON.parse(text) as ManifestCopy;
    const { format, namespace, spec, tags, blobs, pushedAt } = copy;
    const texts = [namespace, pushedAt, spec.repository, spec.mediaType, spec.manifest, ...tags];
    const digests = [spec.digest, ...blobs, ...(spec.manifests ?? [])];
    return format === 1 && texts.every((one) => typeof one === 'string') && digests.every(isDigest) ? copy : undefined;
  } catch {
    return undefined;
  }
}
