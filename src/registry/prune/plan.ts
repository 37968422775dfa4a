/** Decides which untagged manifests of a repository may be deleted. Pure. */
import type { Image } from '../../api/image-registry/types.ts';
import type { Digest } from '../digest.ts';

export interface Verdict {
  readonly image: Image;
  /** The reason to keep the manifest; undefined if it may be deleted. */
  readonly keptBecause: string | undefined;
}

/**
 * Returns a verdict for each manifest that no tag reaches, indexes first. If a manifest is kept, so are its platform
 * manifests and its referrers, such as signatures. `protect` returns the reason to keep a manifest, if any.
 */
export function planPrune(
  images: readonly Image[],
  tagged: ReadonlySet<Digest>,
  protect: (image: Image) => string | undefined,
): Verdict[] {
  const reached = reachedFrom(images, new Map([...tagged].map((digest) => [digest, ''])));
  const untagged = images.filter(({ spec }) => !reached.has(spec.digest));
  const reasons = new Map<Digest, string>();
  for (const image of untagged) {
    const reason = protect(image);
    if (reason !== undefined) reasons.set(image.spec.digest, reason);
  }
  const kept = reachedFrom(images, reasons);
  const isIndex = ({ spec }: Image) => Number(spec.manifests !== undefined);
  return untagged
    .toSorted((a, b) => isIndex(b) - isIndex(a))
    .map((image) => ({ image, keptBecause: kept.get(image.spec.digest) }));
}

/**
 * Extends `roots` to the platform manifests of their indexes and to their referrers, which inherit the root's value.
 */
export function reachedFrom(images: readonly Image[], roots: ReadonlyMap<Digest, string>): Map<Digest, string> {
  const parts = new Map(images.map(({ spec }) => [spec.digest, spec.manifests ?? []]));
  const referrers = Map.groupBy(images, ({ spec }) => spec.subject);
  const reached = new Map(roots);
  // Iterating a Map also visits the entries added during the loop, which makes this transitive.
  for (const [digest, value] of reached)
    for (const next of [...(parts.get(digest) ?? []), ...(referrers.get(digest) ?? []).map(({ spec }) => spec.digest)])
      if (!reached.has(next)) reached.set(next, value);
  return reached;
}
