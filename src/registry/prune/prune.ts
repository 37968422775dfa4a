/**
 * Deletes the untagged manifests of a repository, except those that are in use or were pushed recently. The leader then
 * removes the layers that nothing else needs.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { Outcome } from '../../api/image-registry/reports.ts';
import type { Image, ImageBlob } from '../../api/image-registry/types.ts';
import type { Digest } from '../digest.ts';
import type { Holdings } from '../holdings.ts';
import { imageKey } from '../reconcile/manifest-copy.ts';
import type { Repository } from '../repository.ts';
import { planPrune } from './plan.ts';

export interface PruneRequest {
  /** The pods and pod templates that may use images. */
  readonly users: readonly Pod[];
  /** Manifests pushed after this time are kept, because their tag or index may still follow. */
  readonly pushedBeforeMs: number;
  readonly dryRun: boolean;
}

export async function* pruneRepository(
  holdings: Holdings,
  repository: Repository,
  { users, pushedBeforeMs, dryRun }: PruneRequest,
): AsyncGenerator<Outcome> {
  const { namespace, name: repositoryName } = repository;
  const { catalog } = holdings;
  const images = await catalog.images(namespace, repositoryName);
  const tagged = new Set((await catalog.tags(namespace, repositoryName)).map(({ spec }) => spec.digest));
  const blobs = new Map((await catalog.blobs(namespace)).map(({ spec }) => [spec.digest, spec]));
  const used = await holdings.usedDigests(repository, users);
  const protect = (image: Image) =>
    used.get(image.spec.digest) ??
    (lastPushMs(image, blobs) > pushedBeforeMs ? 'pushed recently (--older-than)' : undefined);
  for (const { image, keptBecause } of planPrune(images, tagged, protect)) {
    const name = imageKey(namespace, image.spec);
    try {
      if (keptBecause !== undefined) yield { name, result: 'kept', detail: keptBecause };
      else if (dryRun || (await holdings.removeUntagged(repository, image)))
        yield { name, result: 'deleted', detail: `pushed ${image.metadata?.creationTimestamp}` };
      else yield { name, result: 'kept', detail: 'it has just been pushed again' };
    } catch (error) {
      yield { name, result: 'failed', detail: (error as Error).message };
    }
  }
}

/**
 * Estimates the time of the last push. A repeated push leaves the Image unchanged, but renews the holds on all its
 * blobs.
 */
function lastPushMs({ metadata, spec }: Image, blobs: ReadonlyMap<Digest, ImageBlob['spec']>): number {
  const holds = (spec.blobs ?? []).map((digest) =>
    blobs.get(digest)?.holds?.find((hold) => hold.repository === spec.repository),
  );
  const heldMs = holds.length === 0 ? 0 : Math.min(...holds.map((hold) => (hold ? Date.parse(hold.since) : 0)));
  return Math.max(Date.parse(String(metadata?.creationTimestamp)), heldMs);
}
