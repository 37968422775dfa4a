/** Starts the containers of one pod, and tracks failed starts and running postStart hooks. */
import type { Container } from '../../api/generated/types/core-v1.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { withEdits } from '../devices/edits.ts';
import { runHandler } from '../probes/handlers.ts';
import { isStatic } from '../static-pods/annotations.ts';
import { type ContainerContext, containerSpec, RunAsNonRootError } from './container-spec.ts';
import type { ContainerStops } from './container-stops.ts';
import type { CurrentPod } from './current-pod.ts';
import { containerEnv, MissingObjectError, type PodObjects } from './env.ts';
import type { StepOf } from './plan.ts';
import type { PodSandbox } from './pod-sandbox.ts';
import { type AnyContainer, type Failure, type ImageState, newestOf } from './types.ts';
import { firstHostIdOf } from './user-ids.ts';

type Start = StepOf<'start-container'>;
type PresentImage = Extract<ImageState, { state: 'present' }>;

/**
 * The timeout of a postStart hook. It is long because Kubernetes sets no limit, and a hook may wait for a slow start.
 */
const MAX_POST_START_MS = 24 * 3_600_000;

export class ContainerStarts {
  readonly #pod: CurrentPod;
  readonly #sandbox: PodSandbox;
  readonly #stops: ContainerStops;
  readonly #failures = new Map<string, Failure>();
  readonly #hooks = new Set<string>();

  constructor(pod: CurrentPod, sandbox: PodSandbox, stops: ContainerStops) {
    this.#pod = pod;
    this.#sandbox = sandbox;
    this.#stops = stops;
  }

  /** The failed starts, by container name. */
  get failures(): ReadonlyMap<string, Failure> {
    return this.#failures;
  }

  /** Ids of containers whose postStart hook still runs. */
  get hooks(): ReadonlySet<string> {
    return this.#hooks;
  }

  /**
   * Clears all CreateContainerConfigError failures, so that containers that lacked an object such as a ConfigMap are
   * retried at once.
   */
  objectsChanged(): void {
    for (const [name, { reason }] of this.#failures) {
      if (reason === 'CreateContainerConfigError') this.#failures.delete(name);
    }
  }

  /** Returns the container's ID, or undefined if it did not start. */
  async start(step: Start, image: PresentImage): Promise<string | undefined> {
    const { container, kind, sandbox } = step;
    const { name, lifecycle } = container;
    const { context, wanted, resources } = this.#pod;
    let reason = 'CreateContainerConfigError';
    try {
      const spec = await this.#specOf(step, image);
      reason = 'CreateContainerError';
      // Network policies must be in force before any container of the pod runs.
      await context.protect?.(wanted, this.#pod.ips);
      context.node.policy?.cpus?.save(wanted.metadata.uid);
      await context.cgroups?.widen(this.#pod.given);
      context.volumeLeases?.check(wanted.metadata.uid);
      const sandboxGiven = this.#sandbox.spec(sandbox.attempt, firstHostIdOf(sandbox));
      const id = await context.runtime.createContainer(sandbox.id, spec, sandboxGiven);
      this.#pod.event('Normal', 'Created', `Created container: ${name}`, name);
      reason = 'RunContainerError';
      // Registered before the start, so that no status shows the container as started before its hook has run.
      if (lifecycle?.postStart) this.#hooks.add(id);
      // Checks the volume lease again, because this process may have been paused for a long time.
      context.volumeLeases?.check(wanted.metadata.uid);
      await context.runtime.startContainer(id);
      const path = `${sandboxGiven.logDirectory}/${spec.logPath}`;
      void context.logLinks?.add({ pod: wanted.metadata, container: { name, id }, path });
      if (kind !== 'ephemeral') resources.note(id, container);
      this.#pod.event('Normal', 'Started', `Started container ${name}`, name);
      this.#failures.delete(name);
      if (lifecycle?.postStart) void this.#postStart(container, id);
      return id;
    } catch (error) {
      const isExpected = error instanceof MissingObjectError || error instanceof RunAsNonRootError;
      const failure = this.#pod.failure(this.#failures.get(name), reason, error);
      this.#failures.set(name, failure);
      const message = `Error: ${isExpected ? '' : `${reason}: `}${failure.message}`;
      this.#pod.event('Warning', 'Failed', message, name);
      return undefined;
    }
  }

  /**
   * Builds the runtime's configuration for the container.
   * @throws Error if that fails, for example because an object that the container refers to is missing
   */
  async #specOf({ container, attempt, streak, round, kind }: Start, image: PresentImage) {
    const { wanted: pod, given, ips: podIps, context } = this.#pod;
    const { storage, node } = context;
    const env = containerEnv(container, this.#pod.fields(), await this.#envObjects(container));
    const { hasRecursiveReadOnly } = this.#sandbox;
    const mounts = await storage.mounts({ pod, container, attempt, env, podIps, hasRecursiveReadOnly });
    const devices = await storage.devices(pod, container);
    const own: ContainerContext = {
      attempt,
      streak,
      round,
      policy: node.policy,
      kind,
      image,
      env,
      mounts,
      devices,
      targetId: this.#targetOf(container),
      seccompDir: node.seccompDir,
      hasAppArmor: node.capacity.hasAppArmor === true,
      nodeMemoryBytes: node.memoryBytes,
    };
    return containerSpec(given, container, withEdits(own, await context.devices?.editsFor(pod, container)));
  }

  /**
   * Returns the ID of an ephemeral container's target container, if it names one. @throws MissingObjectError when the
   * target is not running
   */
  #targetOf({ targetContainerName: name }: AnyContainer): string | undefined {
    if (!name) return undefined;
    const target = newestOf(this.#pod.seen.containers, name);
    if (target?.state === 'running') return target.id;
    throw new MissingObjectError(`target container "${name}" is not running`);
  }

  /** Returns the sources of the container's environment, including files in volumes. */
  async #envObjects(container: Container): Promise<PodObjects> {
    const { wanted, context } = this.#pod;
    const files = new Map<string, string | undefined>();
    for (const { valueFrom } of container.env ?? []) {
      if (!valueFrom?.fileKeyRef) continue;
      const { volumeName, path } = valueFrom.fileKeyRef;
      files.set(`${volumeName}/${path}`, await context.storage.volumeFile(wanted, volumeName, path));
    }
    const objects = context.objects(wanted.metadata.namespace);
    const services = () => objects.services?.() ?? [];
    return {
      ...objects,
      // A static pod starts without Service variables if no master has sent the Services yet.
      ...(isStatic(wanted) && { services }),
      envFile: (volume, path) => files.get(`${volume}/${path}`),
    };
  }

  async #postStart(container: Container, containerId: string): Promise<void> {
    const { runtime, clock } = this.#pod.context;
    const hook = container.lifecycle?.postStart ?? {};
    const target = { runtime, containerId, container, podIp: this.#pod.ips[0] ?? '' };
    const { graceMs } = this.#pod;
    if (hook.sleep) await sleep((hook.sleep?.seconds ?? 0) * 1000, { clock });
    else {
      const result = await runHandler(hook, target, MAX_POST_START_MS);
      if (!result.ok) {
        const { name } = container;
        this.#pod.event('Warning', 'FailedPostStartHook', `PostStartHook failed: ${result.message}`, name);
        await this.#stops.stop({ id: containerId, name, graceMs, message: 'FailedPostStartHook' });
      }
    }
    this.#hooks.delete(containerId);
    this.#pod.changed();
  }
}
