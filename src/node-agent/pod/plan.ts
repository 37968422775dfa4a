/**
 * Decides the next step for a pod from its desired and observed state. Pure, so the whole pod lifecycle can be tested
 * without a runtime. Invariants:
 * - At most one container per name runs at a time.
 * - No regular container starts before every init container other than a sidecar has succeeded in the current sandbox.
 * - A deleted pod's containers, sandboxes and data are removed.
 * - A step is repeated until the observation shows that it has worked.
 */
import type { Container } from '../../api/generated/types/core-v1.ts';
import type { RuntimeContainer, Sandbox } from '../runtime/runtime.ts';
import { effectiveResources, isPodLevelResizing, needsRestart, sameResources } from './allocation.ts';
import { MAX_RESTART_BACK_OFF_MS, nextRestart } from './back-off.ts';
import { currentRound, isSuperseded, restartsAll, shouldRestart } from './restart.ts';
import {
  annotationKeys,
  type Ending,
  ephemeralContainers,
  hasEnded,
  isRunning,
  isSidecar,
  newestOf,
  type ObservedPod,
  type WantedPod,
} from './types.ts';

export interface Stop {
  readonly id: string;
  readonly name: string;
  readonly graceMs: number;
  readonly message: string;
}

export type ContainerKind = 'init' | 'regular' | 'ephemeral';

export type Step =
  | { readonly do: 'prepare-volumes' }
  | { readonly do: 'create-sandbox'; readonly attempt: number }
  | { readonly do: 'ensure-image'; readonly container: Container }
  | {
      readonly do: 'start-container';
      readonly container: Container;
      readonly kind: ContainerKind;
      readonly attempt: number;
      readonly streak: number;
      /** How many times all containers of the pod have been restarted together; see `restart-all.ts`. Default 0. */
      readonly round?: number;
      readonly sandbox: Sandbox;
    }
  | { readonly do: 'remove-volumes' }
  | { readonly do: 'release-devices' }
  /** Resizes running containers in place. With an empty list, resizes only the pod's cgroup. */
  | { readonly do: 'resize'; readonly containers: readonly { readonly id: string; readonly container: Container }[] }
  | { readonly do: 'stop-containers'; readonly stops: readonly Stop[] }
  | { readonly do: 'remove-containers'; readonly ids: readonly string[] }
  | { readonly do: 'stop-sandbox'; readonly id: string }
  | { readonly do: 'remove-sandbox'; readonly id: string }
  /** Removes the pod's volumes, logs and other data on disk. */
  | { readonly do: 'remove-data' }
  /** Nothing to do until something changes, or until the time given. */
  | { readonly do: 'wait'; readonly untilMs?: number }
  /** The pod is deleted, and nothing of it is left. */
  | { readonly do: 'finished' };

export type StepOf<K extends Step['do']> = Extract<Step, { do: K }>;

/** The number of runs kept per container: the last one, and the one before it for `logs --previous`. */
const KEPT_ATTEMPTS = 2;
/** A stop in progress is reissued only if that makes its deadline earlier by more than this. */
const HURRY_MS = 1_000;
/** The delay after the kill deadline at which the pod is checked again. */
const KILL_CHECK_MS = 5_000;

export interface PlanInput {
  readonly pod: WantedPod;
  readonly observed: ObservedPod;
  readonly ending: Ending | undefined;
  /** Whether the pod may still have data on disk; false once `remove-data` has succeeded. */
  readonly hasData: boolean;
  /** Whether the pod may still have volumes. They are removed once it has terminated, to free the node's space. */
  readonly hasVolumes: boolean;
  /** Whether the pod holds devices. They are released once its sandbox has stopped permanently. */
  readonly hasDevices?: boolean;
  readonly nowMs: number;
  /** The maximum back-off between restarts of a container. If absent, the default applies. */
  readonly maxBackOffMs?: number | undefined;
  /** The fingerprint of a container's spec, as in its annotation. */
  readonly hashOf: (container: Container) => string;
}

export function plan(input: PlanInput): Step {
  const { pod, observed, ending } = input;
  if (ending) return planEnding(input, ending);
  const sandbox = observed.sandboxes[0];
  if (isComplete(pod, observed.containers, sandbox)) return planComplete(input);
  const remains = planOldSandboxes(input) ?? planGarbage(observed);
  if (remains) return remains;
  const waits = new Waits(input.nowMs);
  if (observed.volumes.state !== 'ready') {
    if (observed.volumes.state === 'waiting') return waits.step();
    if (observed.volumes.state === 'failed' && waits.until(observed.volumes.retryAtMs)) return waits.step();
    return { do: 'prepare-volumes' };
  }
  if (!sandbox?.ready) {
    if (observed.sandboxFailure && waits.until(observed.sandboxFailure.retryAtMs)) return waits.step();
    return { do: 'create-sandbox', attempt: (sandbox?.attempt ?? -1) + 1 };
  }
  return planContainers(input, sandbox, waits);
}

/**
 * Whether the pod has succeeded or failed: all regular containers have exited and none will be restarted, or an init
 * container other than a sidecar has failed and will not be restarted.
 */
export function isComplete(
  pod: WantedPod,
  containers: readonly RuntimeContainer[],
  sandbox: Sandbox | undefined,
): boolean {
  const policy = pod.spec.restartPolicy ?? 'Always';
  for (const container of pod.spec.initContainers ?? []) {
    if (isSidecar(container)) continue;
    const newest = newestOf(containers, container.name);
    if (
      newest &&
      hasEnded(newest) &&
      !isSuperseded(newest) &&
      newest.exitCode !== 0 &&
      !shouldRestart(container, policy, newest.exitCode, 'init')
    )
      return true;
  }
  if (containers.length === 0 && !sandbox) return false;
  return pod.spec.containers.every((container) => {
    const newest = newestOf(containers, container.name);
    if (!newest || isSuperseded(newest)) return false;
    return hasEnded(newest) && !shouldRestart(container, policy, newest.exitCode, 'regular');
  });
}

/**
 * Whether a container that was stopped for an image change is about to run again. Its exit then needs no status update:
 * kubelet also shows the old run until the new one exists.
 */
export function isReplacing({ pod, observed, ending, hashOf }: PlanInput, step: Step): boolean {
  if (ending || step.do === 'wait' || step.do === 'finished') return false;
  return [...(pod.spec.initContainers ?? []), ...pod.spec.containers].some((container) => {
    const newest = newestOf(observed.containers, container.name);
    const hash = newest?.annotations[annotationKeys.hash];
    return newest !== undefined && hasEnded(newest) && hash !== undefined && hash !== hashOf(container);
  });
}

/** Whether this run no longer matches its spec: its image has changed, or a pending resize requires a restart. */
export function isOutdated(
  input: Pick<PlanInput, 'pod' | 'observed' | 'hashOf'>,
  container: Container,
  run: RuntimeContainer,
): boolean {
  const hash = run.annotations[annotationKeys.hash];
  return (
    (hash !== undefined && hash !== input.hashOf(container)) || resizeOf(input, container, run)?.needsRestart === true
  );
}

function planComplete(input: PlanInput): Step {
  const { observed } = input;
  const running = observed.containers.filter((container) => isRunning(container));
  if (running.length > 0) {
    const graceMs = (input.pod.spec.terminationGracePeriodSeconds ?? 30) * 1000;
    return stopAll(input, nextToEnd(input.pod, running), input.nowMs + graceMs, 'Pod has completed') ?? { do: 'wait' };
  }
  const live = observed.sandboxes.find((sandbox) => sandbox.ready);
  if (live) return { do: 'stop-sandbox', id: live.id };
  if (input.hasDevices) return { do: 'release-devices' };
  return planGarbage(observed) ?? planVolumesEnd(input);
}

function planVolumesEnd({ hasVolumes }: PlanInput): Step {
  return hasVolumes ? { do: 'remove-volumes' } : { do: 'wait' };
}

function planEnding(input: PlanInput, ending: Ending): Step {
  const { observed, pod } = input;
  const alive = observed.containers.filter((container) => isRunning(container) || container.state === 'unknown');
  if (alive.length > 0) {
    const message = ending.kind === 'gone' ? 'Stopping container' : ending.message;
    const step = stopAll(input, nextToEnd(pod, alive), ending.deadlineMs, message);
    return step ?? { do: 'wait', untilMs: Math.max(ending.deadlineMs, input.nowMs) + KILL_CHECK_MS };
  }
  const live = observed.sandboxes.find((sandbox) => sandbox.ready);
  if (live) return { do: 'stop-sandbox', id: live.id };
  // Devices are kept if the pod has only lost its volume lease: it will start again, and releasing its volumes must not
  // wait for a device driver.
  if (input.hasDevices && ending.kind !== 'no-lease') return { do: 'release-devices' };
  if (ending.kind !== 'gone') return planVolumesEnd(input);
  if (observed.containers.length > 0) {
    return { do: 'remove-containers', ids: observed.containers.map(({ id }) => id) };
  }
  const sandbox = observed.sandboxes[0];
  if (sandbox) return { do: 'remove-sandbox', id: sandbox.id };
  return input.hasData ? { do: 'remove-data' } : { do: 'finished' };
}

/**
 * Returns the containers to stop next. Sidecars stop after all other containers, one at a time in reverse start order.
 */
function nextToEnd({ spec }: WantedPod, alive: readonly RuntimeContainer[]): readonly RuntimeContainer[] {
  const sidecars = (spec.initContainers ?? []).filter(isSidecar).map(({ name }) => name);
  const others = alive.filter(({ name }) => !sidecars.includes(name));
  if (others.length > 0) return others;
  const last = sidecars.findLast((name) => alive.some((container) => container.name === name));
  return alive.filter(({ name }) => name === last);
}

function stopAll(
  input: PlanInput,
  containers: readonly RuntimeContainer[],
  deadlineMs: number,
  message: string,
): Step | undefined {
  const stops: Stop[] = [];
  for (const { id, name } of containers) {
    const under = input.observed.stopping.get(id);
    if (under && under.deadlineMs <= Math.max(deadlineMs, input.nowMs) + HURRY_MS) continue;
    stops.push({ id, name, graceMs: Math.max(0, deadlineMs - input.nowMs), message });
  }
  return stops.length > 0 ? { do: 'stop-containers', stops } : undefined;
}

/**
 * Stops the containers of old or dead sandboxes, which must exit before new ones start. Then stops old sandboxes, and
 * removes those without containers.
 */
function planOldSandboxes(input: PlanInput): Step | undefined {
  const { observed, nowMs } = input;
  for (const [position, sandbox] of observed.sandboxes.entries()) {
    if (position === 0 && sandbox.ready) continue;
    const alive = observed.containers.filter(
      (container) => container.sandboxId === sandbox.id && (isRunning(container) || container.state === 'unknown'),
    );
    if (alive.length > 0)
      return (
        stopAll(input, alive, nowMs, 'Stopping the container because its pod sandbox has stopped or was replaced') ?? {
          do: 'wait',
          untilMs: nowMs + KILL_CHECK_MS,
        }
      );
    if (sandbox.ready) return { do: 'stop-sandbox', id: sandbox.id };
    const isEmpty = !observed.containers.some((container) => container.sandboxId === sandbox.id);
    if (position > 0 && isEmpty) return { do: 'remove-sandbox', id: sandbox.id };
  }
  return undefined;
}

/**
 * Removes old runs beyond those kept, and containers that were created but never started, for example because the agent
 * exited.
 */
function planGarbage(observed: ObservedPod): Step | undefined {
  const ids = observed.containers.filter((container) => container.state === 'created').map(({ id }) => id);
  const byName = new Map<string, RuntimeContainer[]>();
  for (const container of observed.containers) {
    if (!hasEnded(container)) continue;
    byName.set(container.name, [...(byName.get(container.name) ?? []), container]);
  }
  for (const [name, ended] of byName) {
    const keep = isRunning(newestOf(observed.containers, name)) ? KEPT_ATTEMPTS - 1 : KEPT_ATTEMPTS;
    ended.sort((a, b) => b.attempt - a.attempt);
    ids.push(...ended.slice(keep).map(({ id }) => id));
  }
  return ids.length > 0 ? { do: 'remove-containers', ids } : undefined;
}

function planContainers(input: PlanInput, sandbox: Sandbox, waits: Waits): Step {
  const { pod, observed } = input;
  const urgent = planRestartAll(input, waits) ?? planResize(input, sandbox, waits);
  if (urgent) return urgent;
  for (const container of ephemeralContainers(pod.spec)) {
    if (hasRunEver(input, container.name)) continue;
    const step = planContainer(input, sandbox, container, 'ephemeral', waits);
    if (step) return step;
  }
  // Once regular containers have started in this sandbox, a sidecar that is down no longer blocks them.
  const isInitialized = pod.spec.containers.some(({ name }) => {
    const run = newestOf(observed.containers, name, sandbox.id);
    return run && !isSuperseded(run);
  });
  for (const container of pod.spec.initContainers ?? []) {
    const current = newestOf(observed.containers, container.name, sandbox.id);
    const sidecar = isSidecar(container);
    if (!sidecar && current && hasEnded(current) && current.exitCode === 0 && !isSuperseded(current)) continue;
    const step = planContainer(input, sandbox, container, 'init', waits);
    if (step) return step;
    const started = sidecar && current && isRunning(current) && observed.probes.get(current.id)?.started !== false;
    if (!started && !(sidecar && isInitialized)) return waits.step();
  }
  for (const container of pod.spec.containers) {
    const step = planContainer(input, sandbox, container, 'regular', waits);
    if (step) return step;
  }
  return waits.step();
}

/**
 * Handles a RestartAllContainers rule: stops the remaining containers, then waits for the back-off of the container
 * that triggered the rule. Returns undefined if neither is needed.
 */
function planRestartAll(input: PlanInput, waits: Waits): Step | undefined {
  const { pod, observed, nowMs } = input;
  const alive = observed.containers.filter((run) => isSuperseded(run) && !hasEnded(run));
  if (alive.length > 0)
    return stopAll(input, alive, nowMs, 'Restarting all containers') ?? { do: 'wait', untilMs: nowMs + KILL_CHECK_MS };
  const isBackingOff = [...(pod.spec.initContainers ?? []), ...pod.spec.containers].some((container) => {
    const run = newestOf(observed.containers, container.name);
    return (
      run &&
      isSuperseded(run) &&
      restartsAll(container, run.exitCode) &&
      waits.until(nextRestart(run, input.maxBackOffMs).atMs)
    );
  });
  return isBackingOff ? waits.step() : undefined;
}

/**
 * Ephemeral containers run only once. The status is checked too, because the runtime may have removed the container.
 */
function hasRunEver({ pod, observed }: PlanInput, name: string): boolean {
  if (newestOf(observed.containers, name)) return true;
  const reported = pod.status?.ephemeralContainerStatuses?.find((status) => status.name === name);
  return reported?.state?.terminated !== undefined;
}

/** Returns the next step for one container, or undefined if it needs none or must wait (recorded in `waits`). */
function planContainer(
  input: PlanInput,
  sandbox: Sandbox,
  container: Container,
  kind: ContainerKind,
  waits: Waits,
): Step | undefined {
  const { observed, pod, nowMs } = input;
  const current = newestOf(observed.containers, container.name);
  const here = current?.sandboxId === sandbox.id ? current : undefined;
  if (here && (isRunning(here) || here.state === 'unknown')) {
    const why = reasonToRestart(input, container, here);
    if (why === undefined) return undefined;
    const graceS = observed.probes.get(here.id)?.graceS ?? pod.spec.terminationGracePeriodSeconds ?? 30;
    const graceMs = graceS * 1000;
    return stopAll(input, [here], nowMs + graceMs, why);
  }
  if (current?.restartAll === 'pending') return undefined;
  let streak = 0;
  if (current && hasEnded(current)) {
    // An init container runs again in a new sandbox even if it succeeded in the one before.
    const restart =
      isSuperseded(current) ||
      shouldRestart(container, pod.spec.restartPolicy, current.exitCode, kind) ||
      (!here && kind === 'init');
    // A container that was stopped for a resize did not fail, and new resources may fix one that did. Neither gets a
    // back-off.
    const resize = resizeOf(input, container, current);
    if (!restart && !resize?.needsRestart) return undefined;
    const isBystander = isSuperseded(current) && !restartsAll(container, current.exitCode);
    const next = resize || isBystander ? { atMs: 0, streak: 0 } : nextRestart(current, input.maxBackOffMs);
    if (here && waits.until(next.atMs)) return undefined;
    streak = next.streak;
  }
  const failure = observed.startFailures.get(container.name);
  if (failure && waits.until(failure.retryAtMs)) return undefined;
  const image = observed.images.get(container.name);
  if (image?.state === 'pulling') return undefined;
  if (image?.state === 'failed' && waits.until(image.retryAtMs)) return undefined;
  if (image?.state !== 'present') return { do: 'ensure-image', container };
  const round = currentRound(observed.containers);
  return {
    do: 'start-container',
    container,
    kind,
    attempt: nextAttempt(pod, container.name, current),
    streak,
    ...(round > 0 && { round }),
    sandbox,
  };
}

/**
 * Returns the attempt number of the container's next run. Continues from the reported restart count if the runtime has
 * lost the container.
 */
function nextAttempt(pod: WantedPod, name: string, current: RuntimeContainer | undefined): number {
  if (current) return current.attempt + 1;
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const reported = [...initContainerStatuses, ...containerStatuses].find((status) => status.name === name);
  return reported?.containerID ? reported.restartCount + 1 : 0;
}

/**
 * Describes the container's pending resize; undefined if it already has its allocated resources or its current ones are
 * unknown.
 */
function resizeOf(
  { pod, observed }: Pick<PlanInput, 'pod' | 'observed'>,
  container: Container,
  current: RuntimeContainer,
) {
  const actual = observed.resources.get(current.id);
  const wanted = effectiveResources(container.resources, pod.spec.resources);
  if (actual === undefined || sameResources(actual, wanted)) return undefined;
  return { needsRestart: needsRestart(container, actual, wanted) };
}

/**
 * Resizes in one step all running containers that need no restart for it, because one may get the resources that
 * another gives up.
 */
function planResize(input: PlanInput, sandbox: Sandbox, waits: Waits): Step | undefined {
  const { pod, observed } = input;
  const containers: { id: string; container: Container }[] = [];
  let awaitsRestart = false;
  for (const container of [...(pod.spec.initContainers ?? []), ...pod.spec.containers]) {
    const current = newestOf(observed.containers, container.name, sandbox.id);
    if (!current || !isRunning(current)) continue;
    const resize = resizeOf(input, container, current);
    if (resize && !resize.needsRestart) containers.push({ id: current.id, container });
    awaitsRestart ||= resize?.needsRestart === true;
  }
  if (containers.length === 0 && (awaitsRestart || !isPodLevelResizing(pod, observed.resources))) return undefined;
  const { failure } = observed.resize;
  return failure && waits.until(failure.retryAtMs) ? undefined : { do: 'resize', containers };
}

function reasonToRestart(input: PlanInput, container: Container, running: RuntimeContainer): string | undefined {
  if (running.state === 'unknown') return 'Container is in an unknown state';
  const hash = running.annotations[annotationKeys.hash];
  if (hash !== undefined && hash !== input.hashOf(container)) {
    return `Container ${container.name} definition changed, will be restarted`;
  }
  if (resizeOf(input, container, running)?.needsRestart) {
    return `Container ${container.name} resize requires restart`;
  }
  return input.observed.probes.get(running.id)?.unhealthy;
}

/** Collects the earliest time at which something becomes due. */
class Waits {
  readonly #nowMs: number;
  #untilMs = Number.POSITIVE_INFINITY;

  constructor(nowMs: number) {
    this.#nowMs = nowMs;
  }

  /**
   * Returns whether `atMs` is in the future, and if so records it. A time far beyond the longest back-off counts as
   * due, because it comes from a clock that was ahead.
   */
  until(atMs: number): boolean {
    if (atMs <= this.#nowMs || atMs > this.#nowMs + 2 * MAX_RESTART_BACK_OFF_MS) return false;
    this.#untilMs = Math.min(this.#untilMs, atMs);
    return true;
  }

  step(): Step {
    return this.#untilMs === Number.POSITIVE_INFINITY ? { do: 'wait' } : { do: 'wait', untilMs: this.#untilMs };
  }
}
