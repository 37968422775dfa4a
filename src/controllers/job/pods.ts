/** Inspects a Job's pods and builds new ones. Pure. */
import type { Job, JobSpec } from '../../api/generated/types/batch-v1.ts';
import type { Container, ContainerStatus, Pod } from '../../api/generated/types/core-v1.ts';
import { isDeleting } from '../shared/owners.ts';
import { isFinished, podCondition } from '../shared/pods.ts';
import { podOfTemplate } from '../workloads/pod-of-template.ts';

/** Keeps a pod from being removed until the Job has counted it. */
export const trackingFinalizer = 'batch.kubernetes.io/job-tracking';
const indexAnnotation = 'batch.kubernetes.io/job-completion-index';
const failuresAnnotation = 'batch.kubernetes.io/job-index-failure-count';
const ignoredAnnotation = 'batch.kubernetes.io/job-index-ignored-failure-count';
const indexVariable = 'JOB_COMPLETION_INDEX';

export function isTracked({ metadata }: Pod): boolean {
  return metadata?.finalizers?.includes(trackingFinalizer) === true;
}

export function isIndexed({ completionMode }: JobSpec): boolean {
  return completionMode === 'Indexed';
}

/** Returns the pod's completion index, or undefined if it is missing or out of range. */
export function indexOf({ metadata }: Pod, { completions = 0 }: JobSpec): number | undefined {
  const text = metadata?.annotations?.[indexAnnotation] ?? '';
  return /^\d+$/.test(text) && Number(text) < completions ? Number(text) : undefined;
}

/** Returns the number of failures of the same index before this pod. */
export function earlierFailures({ metadata }: Pod): { readonly counted: number; readonly ignored: number } {
  const read = (name: string) => Number(metadata?.annotations?.[name]) || 0;
  return { counted: read(failuresAnnotation), ignored: read(ignoredAnnotation) };
}

/**
 * Whether the pod counts as failed. A deleted pod may never reach the Failed phase, so unless it has succeeded it
 * counts immediately, or with `podReplacementPolicy: Failed` once it has stopped.
 */
export function hasFailed(pod: Pod, { podReplacementPolicy }: JobSpec): boolean {
  if (pod.status?.phase === 'Failed') return true;
  if (pod.status?.phase === 'Succeeded' || !isDeleting(pod)) return false;
  return podReplacementPolicy !== 'Failed' || isStopped(pod);
}

export function isTerminating(pod: Pod): boolean {
  return isDeleting(pod) && !isFinished(pod) && !isStopped(pod);
}

/** Whether the node has stopped the pod or it was force-deleted, so that only finalizers keep it. */
function isStopped({ metadata }: Pod): boolean {
  return metadata?.deletionGracePeriodSeconds === 0;
}

/**
 * Returns when the pod finished, in milliseconds since 1970. If no container status tells, it falls back to the last
 * readiness change, the deletion time or the creation time.
 */
export function endedAtMs(pod: Pod): number {
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status ?? {};
  const endsOf = (statuses: readonly ContainerStatus[]) =>
    statuses.map(({ state }) => Date.parse(state?.terminated?.finishedAt ?? '')).filter((end) => !Number.isNaN(end));
  const ends = endsOf(containerStatuses);
  // Sidecars exit after the main containers. If no main container has exited, only a failed init container marks the
  // end of the pod.
  const closing = initContainerStatuses.filter(({ state }) => ends.length > 0 || state?.terminated?.exitCode);
  const known = [...ends, ...endsOf(closing)];
  if (known.length > 0) return Math.max(...known);
  const { deletionTimestamp, creationTimestamp } = pod.metadata ?? {};
  const last = podCondition(pod, 'Ready')?.lastTransitionTime ?? deletionTimestamp ?? creationTimestamp;
  return Date.parse(last ?? '') || 0;
}

export interface NewPod {
  /** Set only for an indexed Job. */
  readonly index?: number | undefined;
  /** The earlier failures of this index. Absent without `backoffLimitPerIndex`. */
  readonly failures?: { readonly counted: number; readonly ignored: number } | undefined;
}

export function podFor(job: Job, { index, failures }: NewPod): Pod {
  const pod = podOfTemplate(job, job.spec?.template);
  const metadata = { ...pod.metadata, finalizers: [...(pod.metadata?.finalizers ?? []), trackingFinalizer] };
  if (index === undefined) return { ...pod, metadata };
  const name = `${job.metadata?.name}-${index}`;
  const annotations = {
    ...metadata.annotations,
    [indexAnnotation]: String(index),
    ...(failures && { [failuresAnnotation]: String(failures.counted) }),
    ...(failures && failures.ignored > 0 && { [ignoredAnnotation]: String(failures.ignored) }),
  };
  const labels = { ...metadata.labels, [indexAnnotation]: String(index) };
  const { containers, initContainers } = pod.spec!;
  return {
    ...pod,
    metadata: { ...metadata, generateName: `${name}-`, annotations, labels },
    spec: {
      ...pod.spec!,
      hostname: name,
      containers: containers.map(withIndex),
      ...(initContainers && { initContainers: initContainers.map(withIndex) }),
    },
  };
}

function withIndex(container: Container): Container {
  const { env = [] } = container;
  if (env.some(({ name }) => name === indexVariable)) return container;
  const fieldRef = { apiVersion: 'v1', fieldPath: `metadata.annotations['${indexAnnotation}']` };
  return { ...container, env: [...env, { name: indexVariable, valueFrom: { fieldRef } }] };
}
