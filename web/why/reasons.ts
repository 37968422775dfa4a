/** Why a pod is unhealthy, from its status and its warning events. Pure. */
import { containersIn, describeExit, isStarting, type PodContainer } from '../pod/containers.ts';
import type { Pod, Termination } from '../pod/types.ts';

export interface Reason {
  readonly text: string;
  /** More about the problem, usually the message of the component that reported it. It may be empty. */
  readonly detail: string;
  /** The container log that is likely to have more details. */
  readonly log?: { readonly container: string; readonly isPrevious: boolean };
}

/** A warning event. */
export interface Warning {
  readonly reason?: string;
  readonly message?: string;
  /** `spec.containers{main}`, if the event is about one container. */
  readonly fieldPath?: string | undefined;
  readonly atMs: number;
}

const setupFailures: Readonly<Record<string, string>> = {
  FailedMount: 'A volume cannot be mounted.',
  FailedAttachVolume: 'A volume cannot be attached.',
  FailedCreatePodSandBox: 'The pod sandbox cannot be created.',
};
/**
 * A liveness or startup probe failure more than this long before an exit is not taken as its cause. This covers the
 * default grace period.
 */
const probeKillMs = 60_000;

/**
 * Returns the reasons why the pod is unhealthy or not ready yet. The list is empty if it is healthy, or if its
 * containers are still being created and there is no warning.
 */
export function reasonsOf(pod: Pod, warnings: readonly Warning[]): Reason[] {
  const { phase, reason = '', message = '', conditions = [] } = pod.status ?? {};
  if (phase === 'Succeeded') return [];
  const unmet = (type: string) => conditions.find((one) => one.type === type && one.status !== 'True');
  const unscheduled = unmet('PodScheduled');
  if (unscheduled) return [{ text: 'The pod cannot be scheduled.', detail: unscheduled.message ?? '' }];
  if (reason)
    return [{ text: `The pod ${phase === 'Failed' ? 'failed' : 'is not running'}: ${reason}.`, detail: message }];
  const latest = warnings.toSorted((a, b) => b.atMs - a.atMs);
  const containers = containersIn(pod).filter(({ role }) => role !== 'ephemeral');
  const found = containers.flatMap((container) => reasonOf(container, latest) ?? []);
  if (found.length > 0) return found;
  if (containers.some(({ status }) => !status || status.state?.waiting)) {
    const warning = latest.find((one) => Object.hasOwn(setupFailures, one.reason ?? '')) ?? latest[0];
    if (!warning) return [];
    return [
      { text: setupFailures[warning.reason ?? ''] ?? 'The pod cannot start yet.', detail: warning.message ?? '' },
    ];
  }
  // No container has a problem, but the pod can still be unready, for example because of a readiness gate or an
  // unreachable node.
  const unready = unmet('Ready');
  return unready ? [{ text: 'The pod is not ready.', detail: unready.message ?? unready.reason ?? '' }] : [];
}

function reasonOf(container: PodContainer, warnings: readonly Warning[]): Reason | undefined {
  const { role, spec, status } = container;
  const { waiting, terminated, running } = status?.state ?? {};
  const subject = `${role === 'init' ? 'Init container' : 'Container'} ${spec.name}`;
  const log = { container: spec.name, isPrevious: false };
  const probes = warnings.filter(
    ({ reason, fieldPath }) => reason === 'Unhealthy' && (!fieldPath || fieldPath.endsWith(`{${spec.name}}`)),
  );
  const last = status?.lastState?.terminated;
  const exited = (text: string, exit: Termination, isPrevious: boolean): Reason => ({
    text: `${subject} ${text} ${describeExit(exit)}.`,
    detail: causeOfExit(container, exit, probes) ?? waiting?.message ?? '',
    log: { ...log, isPrevious },
  });
  if (terminated) return terminated.exitCode ? exited('terminated with', terminated, false) : undefined;
  if (waiting) {
    const { reason = '', message = '' } = waiting;
    if (/Image|Registry/.test(reason)) return { text: `${subject} cannot pull image ${spec.image}.`, detail: message };
    if (last && reason === 'CrashLoopBackOff') return exited('keeps crashing, most recently with', last, true);
    return isStarting(reason) ? undefined : { text: `${subject} cannot start: ${reason}.`, detail: message };
  }
  if (!running || status?.ready) return undefined;
  if (role === 'init') {
    if (last?.exitCode) return exited('is being retried after', last, true);
    return { text: `${subject} has not finished.`, detail: 'The other containers start after it completes.', log };
  }
  const hasProbe = spec.readinessProbe ?? spec.startupProbe;
  const detail = probes[0]?.message ?? (hasProbe ? 'Its readiness or startup probe is not passing.' : '');
  return { text: `${subject} is running but not ready.`, detail, log };
}

function causeOfExit({ spec }: PodContainer, exit: Termination, probes: readonly Warning[]): string | undefined {
  const limit = spec.resources?.limits?.memory;
  if (exit.reason === 'OOMKilled') return `It ran out of memory.${limit ? ` Its memory limit is ${limit}.` : ''}`;
  const endMs = Date.parse(exit.finishedAt ?? '');
  const fatal = probes.find(
    ({ message = '', atMs }) => /^(Liveness|Startup)/.test(message) && atMs > endMs - probeKillMs,
  );
  return exit.message ?? fatal?.message;
}
