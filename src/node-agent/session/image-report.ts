/**
 * Tracks which image name resolutions have been reported to one master. It reports all of them first and then only new
 * or changed ones, in bounded parts. Pure.
 */
import type { RegistryAnswer } from '../images/registry-answer.ts';

export const MAX_IMAGES_AT_ONCE = 100;

export class ImageReport {
  /** The last reported resolution, serialized, by image name. */
  readonly #reported = new Map<string, string>();
  /** The last list that was reported completely. */
  #settled: readonly RegistryAnswer[] | undefined;

  next(answers: readonly RegistryAnswer[]) {
    if (answers === this.#settled) return [];
    const images = [];
    for (const { name, digest, atMs, access } of answers) {
      const text = JSON.stringify([digest, atMs, access]);
      if (this.#reported.get(name) === text) continue;
      if (images.length === MAX_IMAGES_AT_ONCE) return images;
      this.#reported.set(name, text);
      images.push({
        name,
        digest: Buffer.from(digest.slice('sha256:'.length), 'hex'),
        atMs: BigInt(atMs),
        everyPod: 'everyPod' in access,
        secrets:
          'everyPod' in access ? [] : access.secrets.map(({ namespace, name, uid }) => ({ namespace, name, uid })),
      });
    }
    this.#settled = answers;
    return images;
  }
}
