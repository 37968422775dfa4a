/**
 * Implements the restart rule action RestartAllContainers. Pure. A round is one run of all the pod's containers, and
 * each container records the round in which it was created. An exit that matches such a rule ends the round. The
 * containers of ended rounds are superseded: they are killed, and the pod starts again with its first init container,
 * in the same sandbox and with the same volumes. All of this is derived from the runtime's state, so it survives an
 * agent restart, and the previous logs are kept.
 */
import type { RuntimeContainer } from '../runtime/runtime.ts';
import { isComplete, isOutdated, type PlanInput } from './plan.ts';
import { hasRestartAllRule, restartsAll, roundOf } from './restart.ts';
import { hasEnded, isSidecar, newestOf, type ObservedPod } from './types.ts';

type Input = Pick<PlanInput, 'pod' | 'observed' | 'hashOf'>;

/**
 * Returns the observed pod with `restartAll` set on the containers that are superseded or whose restart is pending. No
 * new round begins if `isEnding` is true.
 */
export function withRestartAll(input: Input, isEnding: boolean): ObservedPod {
  const { pod, observed } = input;
  const specs = [...(pod.spec.initContainers ?? []), ...pod.spec.containers];
  if (!specs.some(hasRestartAllRule)) return observed;
  const own = observed.containers.filter(({ name }) => specs.some((spec) => spec.name === name));
  const round = Math.max(0, ...own.map(roundOf));
  const marked = (markOf: (container: RuntimeContainer) => RuntimeContainer['restartAll']): ObservedPod => ({
    ...observed,
    containers: observed.containers.map((container) => {
      const restartAll = own.includes(container) && (roundOf(container) < round ? 'superseded' : markOf(container));
      return restartAll ? { ...container, restartAll } : container;
    }),
  });
  const unchanged = marked(() => undefined);
  const triggers = isEnding ? [] : triggersOf({ ...input, observed: unchanged });
  if (triggers.length === 0) return unchanged;
  if (isStillStarting(input, triggers)) return marked((one) => (triggers.includes(one) ? 'pending' : undefined));
  return marked(() => 'superseded');
}

/**
 * Returns the containers whose exit matches a RestartAllContainers rule and has not been handled yet. Exits caused by
 * an image change, a resize or the pod's completion do not count.
 */
function triggersOf(input: Input): RuntimeContainer[] {
  const { pod, observed } = input;
  const { initContainers = [], containers } = pod.spec;
  const finishedAtMs = (name: string) => newestOf(observed.containers, name)?.finishedAtMs ?? 0;
  // The agent stops sidecars once the pod is complete, so exits from that time on trigger no restart.
  const completedAtMs = isComplete(pod, observed.containers, observed.sandboxes[0])
    ? Math.max(
        ...[...initContainers.filter((one) => !isSidecar(one)), ...containers].map(({ name }) => finishedAtMs(name)),
      )
    : Number.POSITIVE_INFINITY;
  return [...initContainers, ...containers].flatMap((spec) => {
    const run = newestOf(observed.containers, spec.name);
    if (!run || run.restartAll || !hasEnded(run) || !restartsAll(spec, run.exitCode)) return [];
    return run.finishedAtMs < completedAtMs && !isOutdated(input, spec, run) ? [run] : [];
  });
}

/**
 * Whether the restart must wait because some regular containers are about to start for the first time. kubelet starts
 * all regular containers before it checks their exits, so the restart counts for each of them.
 */
function isStillStarting({ pod, observed }: Input, triggers: readonly RuntimeContainer[]): boolean {
  const names = pod.spec.containers.map(({ name }) => name);
  const isAboutToStart = (name: string) =>
    !newestOf(observed.containers, name) &&
    !observed.startFailures.has(name) &&
    (observed.images.get(name)?.state ?? 'present') === 'present';
  return triggers.every(({ name }) => names.includes(name)) && names.some(isAboutToStart);
}
