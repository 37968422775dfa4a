/**
 * The settings for stopping a container when its node shuts down. They are stored in a runtime annotation, so they are
 * available without the pod's spec. Pure.
 */
import type { Container } from '../../api/generated/types/core-v1.ts';
import { isCritical } from '../eviction/rank.ts';
import { annotationKeys, type WantedPod } from '../pod/types.ts';
import type { RuntimeContainer } from '../runtime/runtime.ts';

const defaultGraceSeconds = 30;

export interface StopTerms {
  readonly graceSeconds: number;
  /** Critical pods, such as storage and network drivers, serve the others and are stopped last. */
  readonly isCritical: boolean;
  /** The parts of the container's spec that its preStop hook needs. */
  readonly container?: Container;
}

export function stopTermsFor(pod: WantedPod, { name, lifecycle, ports }: Container): StopTerms {
  const preStop = lifecycle?.preStop;
  return {
    graceSeconds: pod.spec.terminationGracePeriodSeconds ?? defaultGraceSeconds,
    isCritical: isCritical(pod),
    ...(preStop && { container: { name, ports, lifecycle: { preStop } } }),
  };
}

/** Returns the settings stored on a container, or the defaults if it lacks the annotation. */
export function stopTermsOf({ annotations }: RuntimeContainer): StopTerms {
  const stored = annotations[annotationKeys.stopTerms];
  return { graceSeconds: defaultGraceSeconds, isCritical: false, ...(stored && JSON.parse(stored)) };
}

/**
 * The containers of one pod in groups that stop one after the other: sidecars last, in reverse order of their start.
 */
export function stopOrder(containers: readonly RuntimeContainer[]): RuntimeContainer[][] {
  const isSidecar = ({ annotations }: RuntimeContainer) => annotations[annotationKeys.kind] === 'sidecar';
  const sidecars = containers.filter(isSidecar).sort((a, b) => b.createdAtMs - a.createdAtMs);
  return [containers.filter((one) => !isSidecar(one)), ...sidecars.map((one) => [one])];
}
