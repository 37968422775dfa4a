/** Describes how the built-in registry stores an image, for `trimast image where`. */
import {
  defaultCopies,
  type Image,
  type ImageBlob,
  type ImageRegistry,
  type ImageTag,
  registryResources as kinds,
  registryName,
} from '../../api/image-registry/types.ts';
import { isReason } from '../../api/status.ts';
import type { TypedObject } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';

/** Returns undefined if the image belongs to another registry, does not exist, or the user may not read its records. */
export async function keptIn(client: ApiClient, image: string): Promise<string | undefined> {
  const [, namespace, repository = '', tag = 'latest', digest] =
    /^[^/]+:\d+\/(?:([^/]+)\/)?([^:@]+)(?::([^:@]+))?(?:@(.+))?$/.exec(image) ?? [];
  if (repository === '') return undefined;
  const place = { namespace: namespace ?? 'default' };
  try {
    const [tags, images, blobs, settings] = await Promise.all([
      client.list<TypedObject & ImageTag>(kinds.tags, place),
      client.list<TypedObject & Image>(kinds.images, place),
      client.list<TypedObject & ImageBlob>(kinds.blobs, place),
      client.get<TypedObject & ImageRegistry>(kinds.registries, { name: registryName }),
    ]);
    const named = tags.items.find(({ spec }) => spec.repository === repository && spec.tag === tag);
    const own = images.items.filter(({ spec }) => spec.repository === repository);
    const wanted = digest ?? named?.spec.digest;
    return wanted === undefined
      ? undefined
      : keptText(own, blobs.items, wanted, settings.spec?.copies ?? defaultCopies);
  } catch (error) {
    if (isReason(error, 'Forbidden') || isReason(error, 'NotFound')) return undefined;
    throw error;
  }
}

/** Describes the size and the copies of the image with this digest. `images` are all images of its repository. Pure. */
export function keptText(
  images: readonly Image[],
  blobs: readonly ImageBlob[],
  digest: string,
  copies: number,
): string | undefined {
  const found = images.find(({ spec }) => spec.digest === digest);
  if (!found) return undefined;
  const parts = images.filter(({ spec }) => found.spec.manifests?.includes(spec.digest));
  const needed = new Set([found, ...parts].flatMap(({ spec }) => spec.blobs ?? []));
  const own = blobs.filter(({ spec }) => needed.has(spec.digest));
  const missing = own.filter(({ spec }) => spec.nodes.length === 0).length;
  if (missing > 0)
    return `The cluster's registry has its record, but no node has ${missing} of its ${own.length} blobs: see "trimast image check"`;
  const bytes = own.reduce((sum, { spec }) => sum + spec.sizeBytes, 0);
  const nodes = [...new Set(own.flatMap(({ spec }) => spec.nodes))].sort();
  const fewest = Math.min(...own.map(({ spec }) => spec.nodes.length));
  const few = fewest < copies ? `; ${copies} are wanted, and made as soon as there are nodes for them` : '';
  const size = `${(bytes / 1024 / 1024).toFixed(1)} MiB in ${own.length} blobs`;
  return `The cluster's registry keeps it: ${size}, copies of each: ${fewest}${few}. Nodes: ${nodes.join(', ')}`;
}
