/**
 * Removes unused images when disk usage crosses the high threshold, or when they reach the maximum age. Before pods are
 * evicted for disk pressure, it removes all collectable images.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Runtime, RuntimeImage } from '../runtime/runtime.ts';
import { fileSystemUsage } from '../stats/disk-usage.ts';
import { bytesOver, type ImageCollectionInput, imagesToRemove, isUsed } from './image-collection.ts';

const MIN_AGE_MS = 120_000;

export interface ImageCollectorOptions {
  readonly runtime: Runtime;
  /** Returns the names and IDs of the images that the node's pods use. */
  readonly used: () => ReadonlySet<string>;
  /** Usage of the image file system, in percent, at which removal starts and stops. */
  readonly highPercent: number;
  readonly lowPercent: number;
  /** A collectable image that is unused for this long is removed even if the disk has space. */
  readonly maxAgeSeconds?: number | undefined;
  /** Whether the agent pulled the image. Other images are kept, because their source may no longer exist. */
  readonly wasPulled?: ImageCollectionInput['wasPulled'];
  /** Called after each listing of the images. */
  readonly onList: (ids: ReadonlySet<string>, listedAtMs: number) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class ImageCollector {
  readonly #options: ImageCollectorOptions;
  readonly #lastUsedMs = new Map<string, number>();
  #images: readonly RuntimeImage[] = [];
  #path: string | undefined;

  constructor(options: ImageCollectorOptions) {
    this.#options = options;
  }

  /** The images from the last listing. */
  get images(): readonly RuntimeImage[] {
    return this.#images;
  }

  /** A path on the image file system; undefined until the runtime has been queried. */
  get path(): string | undefined {
    return this.#path;
  }

  /**
   * Lists the images. Of the unused, collectable ones, removes those that exceed the maximum age, and as many more as
   * the disk usage requires.
   * @throws RuntimeError
   */
  async look(): Promise<void> {
    const { runtime, highPercent, lowPercent, maxAgeSeconds } = this.#options;
    await this.#note();
    if (maxAgeSeconds !== undefined && (await this.#remove(Number.POSITIVE_INFINITY, maxAgeSeconds * 1000)) > 0)
      await this.#note();
    this.#path = (await runtime.imageFileSystem()).path;
    // Tolerates a failure, because the image directory may not be visible to the agent.
    const disk = await fileSystemUsage(this.#path).catch(() => undefined);
    const over = disk ? bytesOver(disk, highPercent, lowPercent) : 0;
    if (over > 0) await this.#remove(over);
  }

  /**
   * Removes all collectable images that have been unused for `MIN_AGE_MS`. Resolves with the sum of their sizes in
   * bytes.
   */
  async reclaim(): Promise<number> {
    await this.#note();
    return this.#remove(Number.POSITIVE_INFINITY);
  }

  async #note(): Promise<void> {
    const { runtime, used, clock, onList } = this.#options;
    const nowMs = clock.nowMs();
    this.#images = await runtime.listImages();
    const inUse = used();
    const known = new Set(this.#images.map(({ id }) => id));
    onList(known, nowMs);
    for (const id of this.#lastUsedMs.keys()) if (!known.has(id)) this.#lastUsedMs.delete(id);
    for (const image of this.#images) {
      if (!this.#lastUsedMs.has(image.id) || isUsed(image, inUse)) this.#lastUsedMs.set(image.id, nowMs);
    }
  }

  async #remove(bytesToFree: number, minAgeMs = MIN_AGE_MS): Promise<number> {
    const { runtime, used, wasPulled, clock, logger } = this.#options;
    const input = { wasPulled, images: this.#images, used: used(), lastUsedMs: this.#lastUsedMs, nowMs: clock.nowMs() };
    let freed = 0;
    for (const image of imagesToRemove({ ...input, bytesToFree, minAgeMs })) {
      try {
        await runtime.removeImage(image.id);
        freed += image.sizeBytes;
        logger.info({ image: image.tags[0] ?? image.id, bytes: image.sizeBytes }, 'image removed');
      } catch (error) {
        logger.warn({ err: error, image: image.id }, 'cannot remove an unused image');
      }
    }
    return freed;
  }
}
