/**
 * Removes blob files only while their records are unchanged from what the caller saw. A push pins a file for
 * {@link pinMs} before it writes the record, so the records checked here must be much fresher than that.
 */
import type { ImageBlob } from '../../api/image-registry/types.ts';
import type { Clock } from '../../lib/clock.ts';
import { pinMs } from '../blobs/blob-folder.ts';
import type { NodeAddress } from '../blobs/node-store.ts';
import type { Digest } from '../digest.ts';
import type { SurveyOptions } from './survey.ts';

const freshMs = pinMs / 6;

export class FileRemover {
  readonly #options: Pick<SurveyOptions, 'catalog' | 'store'> & { readonly clock: Clock };
  readonly #seen: ReadonlyMap<Digest, string>;
  #latest: { readonly atMs: number; readonly versions: ReadonlyMap<Digest, string> } | undefined;

  constructor(
    options: Pick<SurveyOptions, 'catalog' | 'store'> & { readonly clock: Clock },
    seen: readonly ImageBlob[],
  ) {
    this.#options = options;
    this.#seen = versionsOf(seen);
  }

  /**
   * Returns false, and keeps the file, if it was pinned or stored within the last minute or its records have changed.
   *
   * @throws RegistryError if the node does not respond
   */
  async remove(node: NodeAddress, digest: Digest): Promise<boolean> {
    const { catalog, store, clock } = this.#options;
    const atMs = clock.monotonicMs();
    if (!this.#latest || atMs - this.#latest.atMs > freshMs)
      this.#latest = { atMs, versions: versionsOf(await catalog.blobs()) };
    return this.#latest.versions.get(digest) === this.#seen.get(digest) && store.remove(node, digest);
  }
}

function versionsOf(blobs: readonly ImageBlob[]): Map<Digest, string> {
  const versions = new Map<Digest, string>();
  for (const { metadata, spec } of blobs)
    versions.set(spec.digest, `${versions.get(spec.digest) ?? ''} ${metadata?.resourceVersion}`);
  return versions;
}
