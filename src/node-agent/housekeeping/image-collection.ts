/**
 * Selects the images to remove: unused ones, least recently used first. Pure. Images that the agent did not pull,
 * pinned images and images built on the node are kept, because there may be no registry to pull them from.
 */
import type { RuntimeImage } from '../runtime/runtime.ts';

export interface ImageCollectionInput {
  readonly images: readonly RuntimeImage[];
  /** All names by which containers refer to their images: IDs, tags and digests. */
  readonly used: ReadonlySet<string>;
  /** By image ID: when the image was last seen in use or, if never used, first seen. */
  readonly lastUsedMs: ReadonlyMap<string, number>;
  readonly nowMs: number;
  readonly bytesToFree: number;
  /** Default: whether the image has a repository digest, as a pulled one does. */
  readonly wasPulled?: ((id: string) => boolean) | undefined;
  /** Images used or first seen within this time are kept, because a pod may be about to use them. */
  readonly minAgeMs: number;
}

/** Images built on the node cannot be pulled again. */
const LOCAL_REGISTRY = 'trimast.local/';

export function imagesToRemove(input: ImageCollectionInput): RuntimeImage[] {
  const { images, used, lastUsedMs, nowMs, minAgeMs } = input;
  const wasPulled = ({ id, digests }: RuntimeImage) => (input.wasPulled ? input.wasPulled(id) : digests.length > 0);
  const at = (image: RuntimeImage) => lastUsedMs.get(image.id) ?? nowMs;
  const candidates = images
    .filter((image) => wasPulled(image) && !isKept(image) && !isUsed(image, used) && nowMs - at(image) >= minAgeMs)
    .sort((a, b) => at(a) - at(b));
  const chosen: RuntimeImage[] = [];
  let freed = 0;
  for (const image of candidates) {
    if (freed >= input.bytesToFree) break;
    chosen.push(image);
    freed += image.sizeBytes;
  }
  return chosen;
}

export function isUsed({ id, tags, digests }: RuntimeImage, used: ReadonlySet<string>): boolean {
  return [id, ...tags, ...digests].some((name) => used.has(name));
}

function isKept({ pinned, tags }: RuntimeImage): boolean {
  return pinned || tags.some((tag) => tag.startsWith(LOCAL_REGISTRY));
}

/** Returns the bytes to free to get down to `lowPercent` usage, or 0 while usage is below `highPercent`. */
export function bytesOver(
  fileSystem: { readonly capacityBytes: number; readonly availableBytes: number },
  highPercent: number,
  lowPercent: number,
): number {
  const used = fileSystem.capacityBytes - fileSystem.availableBytes;
  if (used * 100 < fileSystem.capacityBytes * highPercent) return 0;
  return Math.ceil(used - (fileSystem.capacityBytes * lowPercent) / 100);
}
