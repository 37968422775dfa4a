/**
 * Remembers the latest registry responses that nodes have reported: the manifest digest of each image name, and which
 * pods may use it. It is kept in memory only, and queried when a registry is unreachable.
 */

/** The maximum number of image names. The least recently reported is evicted first. */
export const maxImages = 20_000;
const maxSecrets = 500;

export interface PullSecret {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

export interface KnownImage {
  readonly name: string;
  readonly digest: Uint8Array;
  readonly atMs: bigint;
  readonly everyPod: boolean;
  readonly secrets: readonly PullSecret[];
}

export class ImageIndex {
  readonly #images = new Map<string, { readonly image: KnownImage; readonly reporters: Set<string> }>();

  /**
   * Records an image report. If digests differ, the more recent registry response wins. Pull permissions reported for
   * the same digest are merged.
   */
  take(image: KnownImage, reporter = ''): void {
    const entry = this.#images.get(image.name);
    const known = entry?.image;
    const isSame = known !== undefined && Buffer.compare(known.digest, image.digest) === 0;
    if (known && !isSame && known.atMs >= image.atMs) return;
    this.#images.delete(image.name);
    const reporters = (entry && isSame ? entry.reporters : new Set<string>()).add(reporter);
    this.#images.set(image.name, { image: isSame ? together(known, image) : image, reporters });
    if (this.#images.size > maxImages) this.#images.delete(this.#images.keys().next().value!);
  }

  find(name: string): KnownImage | undefined {
    return this.#images.get(name)?.image;
  }

  /** Removes these reporters, and drops the images that only they have reported. */
  forget(names: readonly string[]): void {
    if (names.length === 0) return;
    for (const [image, { reporters }] of this.#images) {
      for (const name of names) reporters.delete(name);
      if (reporters.size === 0) this.#images.delete(image);
    }
  }
}

function together(one: KnownImage, other: KnownImage): KnownImage {
  const latest = one.atMs > other.atMs ? one : other;
  const secrets = new Map([...one.secrets, ...other.secrets].map((secret) => [secret.uid, secret]));
  return {
    ...latest,
    everyPod: one.everyPod || other.everyPod,
    secrets: [...secrets.values()].slice(0, maxSecrets),
  };
}
