/** Prepares one pod's volumes before it starts, and keeps their content up to date while it runs. */
import { retryDelayMs } from './back-off.ts';
import type { CurrentPod } from './current-pod.ts';
import { MissingObjectError } from './env.ts';
import type { PodImages } from './pod-images.ts';
import type { ObservedPod } from './types.ts';

export class PodVolumes {
  readonly #pod: CurrentPod;
  readonly #images: PodImages;
  #state: ObservedPod['volumes'] = { state: 'unknown' };
  /** Whether the volumes' content may be outdated, because a source changed or a failed refresh is due for a retry. */
  #isStale = false;
  #refreshFailures = 0;
  #cancelRefresh: (() => void) | undefined;
  /** The token request that runs in parallel with the first observation of the runtime. */
  #firstTokens: Promise<unknown> | undefined;

  constructor(pod: CurrentPod, images: PodImages) {
    this.#pod = pod;
    this.#images = images;
  }

  get state(): ObservedPod['volumes'] {
    return this.#state;
  }

  /** Whether the volumes are ready but need a refresh. */
  get areOutdated(): boolean {
    return this.#isStale && this.#state.state === 'ready';
  }

  /**
   * Prefetches the pod's service account tokens. Errors are ignored, because the tokens are requested again when the
   * volumes are written.
   */
  askForTokens(): void {
    this.#firstTokens = this.#pod.context.tokens?.forPod(this.#pod.wanted).catch(() => undefined);
  }

  /** Called when an image pull has finished. */
  imagesChanged(): void {
    if (this.#state.state === 'waiting') this.forget();
  }

  objectsChanged(): void {
    if (this.#state.state === 'failed') this.forget();
    this.#isStale = true;
  }

  /** Marks the volumes as unprepared, because they were or may have been removed. */
  forget(): void {
    this.#state = { state: 'unknown' };
  }

  async prepare(): Promise<void> {
    this.#isStale = false;
    try {
      const images = await this.#images.ensureVolumes(this.#pod.wanted);
      if (images !== 'present') {
        this.#state = images === 'pulling' ? { state: 'waiting' } : images;
        return;
      }
      await this.#write();
      this.#state = { state: 'ready' };
    } catch (error) {
      const failure = this.#pod.failure(this.#state.state === 'failed' ? this.#state : undefined, 'FailedMount', error);
      this.#state = { state: 'failed', ...failure };
      this.#pod.event('Warning', 'FailedMount', `MountVolume.SetUp failed: ${failure.message}`);
    }
  }

  /**
   * Rewrites the volumes' content. Call it only from the worker's loop, because concurrent writes to a volume would
   * undo each other. On failure, a running pod keeps its current content.
   */
  async refresh(): Promise<void> {
    const { clock, logger } = this.#pod.context;
    this.#isStale = false;
    this.stop();
    try {
      await this.#write();
      this.#refreshFailures = 0;
    } catch (error) {
      logger.debug({ err: error, pod: this.#pod.name }, "cannot refresh the content of the pod's volumes");
      // No retry is needed: `objectsChanged` is called when the object reappears.
      if (error instanceof MissingObjectError) return;
      this.#refreshFailures++;
      this.#cancelRefresh = clock.setTimer(retryDelayMs(this.#refreshFailures), () => {
        this.#isStale = true;
        this.#pod.changed();
      });
    }
  }

  /** Cancels the scheduled retry. */
  stop(): void {
    this.#cancelRefresh?.();
  }

  async #write(): Promise<void> {
    const { wanted, given, context } = this.#pod;
    const objects = context.objects(wanted.metadata.namespace);
    if (this.#firstTokens) {
      // Creates the cgroup in parallel. An error is ignored here, because sandbox creation repeats the call.
      await Promise.all([this.#firstTokens, context.cgroups?.apply(given).catch(() => undefined)]);
      this.#firstTokens = undefined;
    }
    await context.volumeLeases?.admit(wanted, objects);
    const token = await context.tokens?.forPod(wanted);
    await context.storage.prepare(wanted, this.#pod.fields(), token ? { ...objects, token } : objects);
  }
}
