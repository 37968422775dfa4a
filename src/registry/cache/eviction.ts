/** Chooses the unused cached images to evict from caches that exceed their size limit. Pure. */
import { type Image, type ImageBlob, type ImageTag, registryAnnotations } from '../../api/image-registry/types.ts';
import type { CacheSettings } from '../settings.ts';
import { folderOf } from './cached-name.ts';

export interface CachedObjects {
  readonly images: readonly Image[];
  readonly tags: readonly ImageTag[];
  readonly blobs: readonly ImageBlob[];
}

export interface Eviction {
  readonly images: readonly Image[];
  readonly tags: readonly ImageTag[];
}

/**
 * Evicts the least recently used image first, and an index together with its platform manifests. Images in `inUse` are
 * never evicted; it holds the pods' images, as names with a tag or digest and as bare digests. Images of a registry
 * that is no longer cached are evicted as soon as no pod uses them.
 */
export function planEviction(
  { images, tags, blobs }: CachedObjects,
  caches: readonly CacheSettings[],
  inUse: ReadonlySet<string>,
): Eviction {
  const sizes = new Map(blobs.map(({ spec }) => [spec.digest, spec.sizeBytes]));
  const gone: Eviction = { images: [], tags: [] };
  const folders = new Set(images.map(({ spec }) => spec.repository.split('/').slice(0, 2).join('/')));
  for (const folder of folders) {
    const cache = caches.find(({ registry }) => folderOf(registry) === `${folder}/`);
    const own = images.filter(({ spec }) => spec.repository.startsWith(`${folder}/`));
    const groups = groupsOf(own, tags).map((group) => ({
      ...group,
      isUsed:
        group.names.some((name) => inUse.has(cache ? `${cache.registry}/${name}` : name)) || usesDigest(group, inUse),
    }));
    const kept = new Set(groups);
    const blobsOf = () => new Set([...kept].flatMap((group) => group.images.flatMap(({ spec }) => spec.blobs ?? [])));
    const bytes = () => [...blobsOf()].reduce((sum, digest) => sum + (sizes.get(digest) ?? 0), 0);
    for (const group of groups.toSorted((a, b) => a.usedMs - b.usedMs)) {
      if (bytes() <= (cache?.maxBytes ?? -1)) break;
      if (group.isUsed) continue;
      kept.delete(group);
    }
    const staying = new Set([...kept].flatMap((group) => group.images));
    for (const group of groups) {
      if (kept.has(group)) continue;
      (gone.images as Image[]).push(...group.images.filter((image) => !staying.has(image)));
      (gone.tags as ImageTag[]).push(...group.tags);
    }
  }
  return gone;
}

interface Group {
  /** A top-level image, followed by its platform manifests. */
  readonly images: readonly Image[];
  readonly tags: readonly ImageTag[];
  /** The image's names, without the registry. */
  readonly names: readonly string[];
  readonly usedMs: number;
}

function groupsOf(images: readonly Image[], tags: readonly ImageTag[]): Group[] {
  const parts = new Set(images.flatMap(({ spec }) => (spec.manifests ?? []).map((one) => `${spec.repository} ${one}`)));
  const heads = images.filter(({ spec }) => !parts.has(`${spec.repository} ${spec.digest}`));
  return heads.map((head) => {
    const { repository, digest, manifests } = head.spec;
    const isOwn = ({ spec }: Image) => spec.repository === repository && manifests?.includes(spec.digest);
    const own = tags.filter(({ spec }) => spec.repository === repository && spec.digest === digest);
    const path = repository.split('/').slice(2).join('/');
    const times = own.map(({ metadata }) => metadata?.annotations?.[registryAnnotations.used]);
    return {
      images: [head, ...images.filter(isOwn)],
      tags: own,
      names: [`${path}@${digest}`, ...own.map(({ spec }) => `${path}:${spec.tag}`)],
      usedMs: Math.max(
        ...[...times, String(head.metadata?.creationTimestamp)].map((time) => Date.parse(time ?? '') || 0),
      ),
    };
  });
}

function usesDigest({ images }: Group, inUse: ReadonlySet<string>): boolean {
  return images.some(({ spec }) => inUse.has(spec.digest));
}
