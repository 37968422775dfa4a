/**
 * Completes cached images in the background. Nodes request only the layers that they lack, so without this the cache
 * could not serve the whole image while the upstream registry is down.
 */

import { backoffMs } from '../../lib/async/backoff.ts';
import { Semaphore } from '../../lib/async/semaphore.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Descriptor } from '../catalog/manifest.ts';

const imagesAtOnce = 2;
/** The maximum number of pending images. Further images are skipped until their next pull. */
const maxPending = 1_000;
const maxAttempts = 5;

export class Backfill {
  readonly #options: { readonly delayMs: number; readonly clock: Clock; readonly logger: Logger };
  readonly #turns = new Semaphore(imagesAtOnce);
  readonly #stop = new AbortController();
  /** The images that are scheduled or being completed, each with the function that cancels its timer. */
  readonly #pending = new Map<string, () => void>();

  /**
   * `delayMs` is the delay before an image is completed, which lets the nodes' own pulls go first. It doubles with each
   * failure.
   */
  constructor(options: { readonly delayMs: number; readonly clock: Clock; readonly logger: Logger }) {
    this.#options = options;
  }

  schedule(image: string, complete: (signal: AbortSignal) => Promise<void>, attempt = 1): void {
    const { delayMs, clock, logger } = this.#options;
    const { signal } = this.#stop;
    if (signal.aborted || this.#pending.has(image) || this.#pending.size >= maxPending) return;
    const run = () =>
      this.#turns
        .run(() => complete(signal), signal)
        .finally(() => this.#pending.delete(image))
        .catch((error: Error) => {
          if (signal.aborted) return;
          logger.warn(
            { image, attempt, reason: error.message },
            'cannot download the remaining parts of a cached image',
          );
          if (attempt < maxAttempts) this.schedule(image, complete, attempt + 1);
        });
    this.#pending.set(
      image,
      clock.setTimer(backoffMs(attempt - 1, delayMs), () => void run()),
    );
  }

  stop(): void {
    this.#stop.abort();
    for (const cancel of this.#pending.values()) cancel();
  }
}

interface Parts {
  readonly config?: Descriptor;
  readonly layers?: readonly Descriptor[];
  readonly manifests?: readonly (Descriptor & { readonly platform?: { os?: string; architecture?: string } })[];
}

/** Returns the config and layers of a valid manifest, except foreign layers that have their own URLs. */
export function blobsIn(manifest: Buffer): Descriptor[] {
  const { config, layers = [] } = JSON.parse(manifest.toString()) as Parts;
  return [...(config ? [config] : []), ...layers].filter(({ urls }) => !urls?.length);
}

/**
 * Returns the digests of the manifests in a valid index that are for Linux on one of these architectures, or that name
 * no platform.
 */
export function platformsIn(index: Buffer, architectures: ReadonlySet<string | undefined>): string[] {
  const { manifests = [] } = JSON.parse(index.toString()) as Parts;
  return manifests
    .filter(({ platform }) => !platform || (platform.os === 'linux' && architectures.has(platform.architecture)))
    .map(({ digest }) => digest);
}
