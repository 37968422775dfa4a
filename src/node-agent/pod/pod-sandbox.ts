/** Creates the sandbox of one pod, with its network, cgroup and user namespace. */

import { DeviceError } from '../devices/types.ts';
import type { SandboxSpec } from '../runtime/runtime.ts';
import type { CurrentPod } from './current-pod.ts';
import { podDns } from './pod-dns.ts';
import type { PodImages } from './pod-images.ts';
import { sandboxSpec } from './sandbox-spec.ts';
import type { Failure } from './types.ts';
import { ignoredFields } from './unsafe-fields.ts';

export class PodSandbox {
  readonly #pod: CurrentPod;
  readonly #images: PodImages;
  #failure: Failure | undefined;

  constructor(pod: CurrentPod, images: PodImages) {
    this.#pod = pod;
    this.#images = images;
  }

  /** The failure of the last attempt to create the sandbox, if it failed. */
  get failure(): Failure | undefined {
    return this.#failure;
  }

  /** Whether the pod's runtime handler supports recursive read-only mounts. False if the handler is unavailable. */
  get hasRecursiveReadOnly(): boolean {
    const { context, wanted } = this.#pod;
    try {
      return context.runtimeHandler?.(wanted).recursiveReadOnlyMounts === true;
    } catch {
      return false;
    }
  }

  /** Makes the retry due at once if the last sandbox creation failed while preparing devices. */
  devicesChanged(): void {
    if (this.#failure && this.#failure.reason !== 'FailedCreatePodSandBox')
      this.#failure = { ...this.#failure, retryAtMs: 0 };
  }

  /** Returns the sandbox ID, or undefined if the creation failed. */
  async create(attempt: number): Promise<string | undefined> {
    const { context, wanted, given } = this.#pod;
    const { runtime, userIds, node } = context;
    try {
      // Devices come first, because network drivers act on a prepared claim while the sandbox is created.
      await context.devices?.prepare(wanted);
      await context.cgroups?.apply(given);
      const handler = context.runtimeHandler?.(wanted).name;
      for (const omission of podDns(wanted, node).omissions) this.#pod.event('Warning', 'DNSConfigForming', omission);
      for (const message of ignoredFields(wanted)) this.#pod.event('Warning', 'FieldIgnored', message);
      await context.ensureAddresses?.();
      const run = (firstHostId?: number) => runtime.runSandbox(this.spec(attempt, firstHostId, handler));
      const sandbox = wanted.spec.hostUsers === false ? userIds.give(run) : run();
      const [id] = await Promise.all([sandbox, this.#ensureFirstImage()]);
      this.#failure = undefined;
      return id;
    } catch (error) {
      const [reason, what] =
        error instanceof DeviceError
          ? [error.reason, 'prepare devices']
          : ['FailedCreatePodSandBox', 'create pod sandbox'];
      this.#failure = this.#pod.failure(this.#failure, reason, error);
      this.#pod.event('Warning', reason, `Failed to ${what}: ${this.#failure.message}`);
      return undefined;
    }
  }

  spec(attempt: number, firstHostId: number | undefined, runtimeHandler = ''): SandboxSpec {
    const { context, wanted, given } = this.#pod;
    const { node, storage, cgroups } = context;
    const cgroupParent = cgroups?.parentOf(given) ?? '';
    const logDirectory = storage.logDirectory(wanted.metadata);
    return sandboxSpec(given, { ...node, attempt, cgroupParent, runtimeHandler, firstHostId, logDirectory });
  }

  /**
   * Ensures the first container's image in parallel with the slow sandbox creation. Errors are ignored, because the
   * plan repeats the step later.
   */
  async #ensureFirstImage(): Promise<void> {
    const { wanted, seen } = this.#pod;
    const [first] = [...(wanted.spec.initContainers ?? []), ...wanted.spec.containers];
    if (!first || this.#images.states.has(first.name) || seen.containers.length > 0) return;
    await this.#images.ensure(first, wanted).catch(() => undefined);
  }
}
