/**
 * Tracks the images of one pod's containers and image volumes: present, being pulled, or failed. A pull runs
 * concurrently with the worker, and wakes it when it finishes.
 */

import type { Container, Secret } from '../../api/generated/types/core-v1.ts';
import { isValidReference } from '../../lib/image-reference.ts';
import { type FoundImage, RuntimeError } from '../runtime/runtime.ts';
import { imageRetryDelayMs } from './back-off.ts';
import type { WorkerContext } from './context.ts';
import { pullPolicy } from './pull-image.ts';
import type { Failure, ImageState, WantedPod } from './types.ts';

/** ErrImagePull is shown this long, then ImagePullBackOff until the next try. */
const ERROR_SHOWN_MS = 1_000;

export interface PodImagesOwner {
  readonly event: (type: 'Normal' | 'Warning', reason: string, message: string, container?: string) => void;
  readonly changed: () => void;
}

type ImageContext = Pick<WorkerContext, 'runtime' | 'puller' | 'clock' | 'objects'>;

export class PodImages {
  readonly #context: ImageContext;
  readonly #owner: PodImagesOwner;
  readonly #states = new Map<string, ImageState>();
  /** The pull secrets at the last check of each image, as JSON, under the same keys as `states`. */
  readonly #triedWith = new Map<string, string>();

  constructor(context: ImageContext, owner: PodImagesOwner) {
    this.#context = context;
    this.#owner = owner;
  }

  /** The image states, by container name, or by `volume/NAME` for an image volume. */
  get states(): ReadonlyMap<string, ImageState> {
    return this.#states;
  }

  /** Makes the container's next run check its image again, because the image may have been removed by then. */
  forget(containerName: string): void {
    this.#states.delete(containerName);
  }

  /** Clears the failures of pulls that were tried with different secrets, so that they are retried at once. */
  secretsChanged(pod: WantedPod): void {
    const now = JSON.stringify(this.#secrets(pod));
    for (const [name, state] of this.#states) {
      if (state.state === 'failed' && this.#triedWith.get(name) !== now) this.#states.delete(name);
    }
  }

  /**
   * Like {@link ensure}, for all image volumes of the pod. Returns the first failure, or else whether a pull is still
   * running. Call it again when a pull finishes or a retry is due.
   * @throws RuntimeError when the runtime does not respond.
   */
  async ensureVolumes(pod: WantedPod): Promise<'present' | 'pulling' | (Failure & { readonly state: 'failed' })> {
    const states: ImageState[] = [];
    for (const { name: volume, image } of pod.spec.volumes ?? []) {
      if (!image) continue;
      // The slash keeps this key distinct from container names.
      const name = `volume/${volume}`;
      const before = this.#states.get(name);
      const isDue = before?.state === 'failed' && before.retryAtMs <= this.#context.clock.nowMs();
      const { reference = '', pullPolicy } = image;
      if (!before || isDue)
        await this.ensure({ name, image: reference, ...(pullPolicy && { imagePullPolicy: pullPolicy }) }, pod);
      states.push(this.#states.get(name)!);
    }
    const failed = states.find((one) => one.state === 'failed');
    return failed ?? (states.some(({ state }) => state === 'pulling') ? 'pulling' : 'present');
  }

  /**
   * Finds the image or starts to pull it, according to the container's pull policy. @throws RuntimeError when the
   * runtime does not respond.
   */
  async ensure(container: Container, pod: WantedPod): Promise<void> {
    const image = container.image ?? '';
    const policy = pullPolicy(container);
    const secrets = this.#secrets(pod);
    this.#triedWith.set(container.name, JSON.stringify(secrets));
    if (!isValidReference(image)) {
      const message = `Failed to apply default image tag "${image}": couldn't parse image name "${image}": invalid reference format`;
      this.#refuse(container, 'InvalidImageName', 'InspectFailed', message);
      return;
    }
    const there = policy === 'Always' ? undefined : await this.#context.runtime.imageStatus(image);
    if (there && this.#context.puller.mayUse(image, there, secrets, pod)) {
      this.#present(container, there);
      this.#owner.event('Normal', 'Pulled', `Container image "${image}" already present on machine`, container.name);
    } else if (policy === 'Never') {
      const why = there ? "is present, but the pod's permission to use it cannot be verified" : 'is not present';
      const message = `Container image "${image}" ${why} with pull policy of Never`;
      this.#refuse(container, 'ErrImageNeverPull', 'ErrImageNeverPull', message);
    } else void this.#pull(container, pod, secrets);
  }

  /**
   * Records a failure that needs no pull, such as an invalid image name. Its events are not repeated while the message
   * stays the same, and the check is retried with back-off.
   */
  #refuse(container: Container, reason: string, event: string, message: string): void {
    const before = this.#states.get(container.name);
    this.#failed(container, reason, message);
    if (before?.state === 'failed' && before.message === message) return;
    this.#owner.event('Warning', event, message, container.name);
    this.#owner.event('Warning', 'Failed', `Error: ${reason}`, container.name);
  }

  #secrets(pod: WantedPod): Secret[] {
    const objects = this.#context.objects(pod.metadata.namespace);
    return (pod.spec.imagePullSecrets ?? []).flatMap(({ name }) => objects.secret(name ?? '') ?? []);
  }

  async #pull(container: Container, pod: WantedPod, secrets: readonly Secret[]): Promise<void> {
    const image = container.image ?? '';
    const { puller, runtime, clock } = this.#context;
    const before = this.#states.get(container.name);
    this.#states.set(container.name, { state: 'pulling' });
    const missing = (pod.spec.imagePullSecrets ?? []).filter(
      ({ name }) => !secrets.some(({ metadata }) => metadata?.name === name),
    );
    if (missing.length > 0) {
      const names = missing.map(({ name }) => name).join(', ');
      const message = `Unable to retrieve some image pull secrets (${names}); attempting to pull the image may not succeed.`;
      this.#owner.event('Warning', 'FailedToRetrieveImagePullSecret', message);
    }
    this.#owner.event('Normal', 'Pulling', `Pulling image "${image}"`, container.name);
    const startedAtMs = clock.nowMs();
    try {
      const earlier = await puller.pull(image, secrets, pod);
      const there = await runtime.imageStatus(image);
      if (!there) throw new RuntimeError('image-pull', `image "${image}" is missing after it was pulled`);
      this.#present(container, there);
      if (earlier) {
        const since = new Date(earlier.atMs).toISOString();
        const why = earlier.reason ?? `The registry of "${image}" is unavailable`;
        const message = `${why}: using this cluster's copy of "${image}", as resolved at ${since} (${earlier.digest})`;
        this.#owner.event('Warning', 'RegistryUnavailable', message, container.name);
      }
      this.#owner.event(
        'Normal',
        'Pulled',
        `Successfully pulled image "${image}" in ${clock.nowMs() - startedAtMs}ms`,
        container.name,
      );
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      if (before) this.#states.set(container.name, before);
      this.#failed(container, 'ErrImagePull', message);
      this.#owner.event('Warning', 'Failed', `Failed to pull image "${image}": ${message}`, container.name);
      this.#owner.event('Warning', 'Failed', 'Error: ErrImagePull', container.name);
    }
    this.#owner.changed();
  }

  #present({ name }: Container, { id, user, username }: FoundImage): void {
    this.#states.set(name, {
      state: 'present',
      id,
      ...(user !== undefined && { user }),
      ...(username !== undefined && { username }),
    });
  }

  #failed(container: Container, reason: string, message: string): void {
    const { clock } = this.#context;
    const before = this.#states.get(container.name);
    const failures = (before?.state === 'failed' ? before.failures : 0) + 1;
    const retryAtMs = clock.nowMs() + imageRetryDelayMs(failures);
    const failed: ImageState = { state: 'failed', reason, message, failures, retryAtMs };
    this.#states.set(container.name, failed);
    if (reason !== 'ErrImagePull') return;
    clock.setTimer(ERROR_SHOWN_MS, () => {
      if (this.#states.get(container.name) !== failed) return;
      const backOff = `Back-off pulling image "${container.image}": ${message}`;
      this.#states.set(container.name, { ...failed, reason: 'ImagePullBackOff', message: backOff });
      this.#owner.event('Normal', 'BackOff', `Back-off pulling image "${container.image}"`, container.name);
      this.#owner.event('Warning', 'Failed', 'Error: ImagePullBackOff', container.name);
      this.#owner.changed();
    });
  }
}
