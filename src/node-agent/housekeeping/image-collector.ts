/** Removes images by the thresholds of the disk, and everything that is not used when pods would have to go otherwise. */
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Runtime, RuntimeImage } from '../runtime/runtime.ts';
import { fileSystemUsage } from '../stats/disk-usage.ts';
import { bytesOver, imagesToRemove, isUsed } from './image-collection.ts';

const MIN_AGE_MS = 120_000;

export interface ImageCollectorOptions {
  readonly runtime: Runtime;
  /** Names of the images of all containers that are there. */
  readonly used: () => ReadonlySet<string>;
  /** Percent of the images' disk in use: from where on images are removed, and down to where. */
  readonly highPercent: number;
  readonly lowPercent: number;
  /** An image that is unused for this long is removed even while there is room. */
  readonly maxAgeSeconds?: number | undefined;
  /** By the agent; others stay, for they may have come from nowhere that is still there. */
  readonly wasPulled: (id: string) => boolean;
  /** After each listing. */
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

  /** As of the last look. */
  get images(): readonly RuntimeImage[] {
    return this.#images;
  }

  /** In the file system of images; undefined until it was asked for. */
  get path(): string | undefined {
    return this.#path;
  }

  /** @throws RuntimeError */
  async look(): Promise<void> {
    const { runtime, highPercent, lowPercent, maxAgeSeconds } = this.#options;
    await this.#note();
    if (maxAgeSeconds !== undefined && (await this.#remove(Number.POSITIVE_INFINITY, maxAgeSeconds * 1000)) > 0)
      await this.#note();
    this.#path = (await runtime.imageFileSystem()).path;
    // Its folder may not be visible from here.
    const disk = await fileSystemUsage(this.#path).catch(() => undefined);
    const over = disk ? bytesOver(disk, highPercent, lowPercent) : 0;
    if (over > 0) await this.#remove(over);
  }

  /** Everything that is not used. Resolves with the bytes of what was removed. */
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
        logger.warn({ err: error, image: image.id }, 'image not removed');
      }
    }
    return freed;
  }
}
