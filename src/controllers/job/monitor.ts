/** Job metrics, with the same names as in kube-controller-manager. */
import type { Job, JobStatus } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { metrics } from '../../lib/metrics/registry.ts';
import { readIndexes } from './indexes.ts';
import type { JobPlan } from './plan.ts';
import { hasFailed, isIndexed, isTracked } from './pods.ts';
import { failureOf } from './policies.ts';
import { findCondition } from './verdict.ts';

const doubling = (first: number, count: number) => Array.from({ length: count }, (_, index) => first * 2 ** index);
const counter = (name: string, help: string, ...labels: string[]) =>
  metrics.counter({ name: `job_controller_${name}`, help, labels });

const passLabels = ['completion_mode', 'result', 'action'];
const passes = counter('job_syncs_total', 'Number of syncs of unfinished Jobs.', ...passLabels);
const passDurations = metrics.histogram({
  name: 'job_controller_job_sync_duration_seconds',
  help: 'Duration of one Job sync.',
  labels: passLabels,
  buckets: doubling(0.004, 15),
});
const jobs = counter('jobs_finished_total', 'Number of finished Jobs.', 'completion_mode', 'result', 'reason');
const ofOthers = counter(
  'jobs_by_external_controller_total',
  'Number of Jobs managed by an external controller.',
  'controller_name',
);
const pods = counter(
  'job_pods_finished_total',
  'Number of finished pods counted in a Job status.',
  'completion_mode',
  'result',
);
const indexes = counter('job_finished_indexes_total', 'Number of finished indexes.', 'status', 'backoffLimit');
const creations = counter('job_pods_creation_total', 'Number of attempts to create a pod.', 'reason', 'status');
const failures = counter(
  'pod_failures_handled_by_failure_policy_total',
  'Number of pod failures that matched a failure policy rule.',
  'action',
);
const tracked = counter(
  'terminated_pods_tracking_finalizer_total',
  'Number of pods that terminated with the tracking finalizer (add) or had it removed (delete).',
  'event',
);
const expiries = metrics.histogram({
  name: 'ttl_after_finished_controller_job_deletion_duration_seconds',
  help: 'Time between the expiry of a Job TTL and the deletion of the Job.',
  buckets: doubling(0.1, 14),
});

const modeOf = ({ spec }: Job) => (isIndexed(spec!) ? 'Indexed' : 'NonIndexed');

export function observePass(job: Job, plan: JobPlan, result: 'success' | 'error', startedMs: number): void {
  const action = plan.delete.length > 0 ? 'pods_deleted' : plan.create.length > 0 ? 'pods_created' : 'tracking';
  const labels = [modeOf(job), result, action];
  passes.with(...labels).add();
  passDurations.with(...labels).observe((performance.now() - startedMs) / 1_000);
}

/**
 * Records metrics for the pods and indexes that the newly written `status` adds to the Job's old status, and for the
 * end of the Job.
 */
export function observeStatus(job: Job, status: JobStatus): void {
  const before = job.status ?? {};
  for (const result of ['succeeded', 'failed'] as const) {
    const more = (status[result] ?? 0) - (before[result] ?? 0);
    if (more > 0) pods.with(modeOf(job), result).add(more);
  }
  const limit = job.spec?.backoffLimitPerIndex === undefined ? 'global' : 'perIndex';
  const succeeded = isIndexed(job.spec!) ? (status.succeeded ?? 0) - (before.succeeded ?? 0) : 0;
  if (succeeded > 0) indexes.with('succeeded', limit).add(succeeded);
  if (status.failedIndexes !== before.failedIndexes) {
    const failed = readIndexes(status.failedIndexes).size - readIndexes(before.failedIndexes).size;
    if (failed > 0) indexes.with('failed', limit).add(failed);
  }
  const end = findCondition({ status }, 'Complete') ?? findCondition({ status }, 'Failed');
  if (end) jobs.with(modeOf(job), end.type === 'Complete' ? 'succeeded' : 'failed', end.reason ?? '').add();
}

/** Counts failure policy matches among pods whose tracking finalizer was just removed. */
export function observeUntracked({ spec }: Job, untracked: readonly Pod[]): void {
  for (const pod of untracked) {
    const failure = hasFailed(pod, spec!) ? failureOf(pod, spec!) : undefined;
    if (failure?.message) failures.with(failure.action).add();
  }
}

/** Records pod creations. Once any pod of the Job has failed, new pods count as replacements. */
export function observeCreation({ spec }: Job, plan: JobPlan, status: 'succeeded' | 'failed'): void {
  const count = plan.create.length;
  const isReplacing = (plan.status.failed ?? 0) + (plan.status.uncountedTerminatedPods?.failed?.length ?? 0) > 0;
  const again = spec?.podReplacementPolicy === 'Failed' ? 'recreate_failed' : 'recreate_terminating_or_failed';
  // A sync stops creating pods once a creation has failed, so count a single failure.
  if (count > 0) creations.with(isReplacing ? again : 'new', status).add(status === 'failed' ? 1 : count);
}

/** Records a pod transition. `old` is undefined for a new pod, and `pod` for a deleted one. */
export function observePod(old: Pod | undefined, pod: Pod | undefined): void {
  const waits = (one: Pod | undefined) =>
    one !== undefined && isTracked(one) && (one.status?.phase === 'Succeeded' || one.status?.phase === 'Failed');
  if (waits(pod) !== waits(old)) tracked.with(waits(pod) ? 'add' : 'delete').add();
}

export function observeForeign(controller: string): void {
  ofOthers.with(controller).add();
}

export function observeExpiry(lateMs: number): void {
  expiries.with().observe(lateMs / 1_000);
}
