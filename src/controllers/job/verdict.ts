/**
 * Decides a Job's outcome. The outcome is written first (`FailureTarget`, `SuccessCriteriaMet`) and never changes. The
 * terminal condition (`Failed`, `Complete`) follows once no pod is running and all are counted. Pure.
 */
import type { Job, JobCondition } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { isActive, isFinished } from '../shared/pods.ts';
import { hasFailed, isIndexed } from './pods.ts';
import { failureOf, matchSuccessPolicy } from './policies.ts';
import type { Tally } from './tally.ts';

export interface Verdict {
  readonly type: 'FailureTarget' | 'SuccessCriteriaMet';
  readonly reason: string;
  readonly message: string;
}

export function findCondition({ status }: Job, type: string): JobCondition | undefined {
  return status?.conditions?.find((condition) => condition.type === type && condition.status === 'True');
}

export function isEnded(job: Job): boolean {
  return (findCondition(job, 'Complete') ?? findCondition(job, 'Failed')) !== undefined;
}

export function judge(job: Job, pods: readonly Pod[], tally: Tally, nowMs: number): Verdict | undefined {
  const earlier = findCondition(job, 'SuccessCriteriaMet') ?? findCondition(job, 'FailureTarget');
  if (earlier) {
    const { type, reason = '', message = '' } = earlier;
    return { type: type as Verdict['type'], reason, message };
  }
  return failure(job, pods, tally, nowMs) ?? success(job, pods, tally);
}

function failure(job: Job, pods: readonly Pod[], tally: Tally, nowMs: number): Verdict | undefined {
  const spec = job.spec!;
  const fails = (reason: string, message: string): Verdict => ({ type: 'FailureTarget', reason, message });
  if (spec.podFailurePolicy) {
    const fatal = pods
      .filter((pod) => hasFailed(pod, spec))
      .map((pod) => failureOf(pod, spec))
      .find(({ action }) => action === 'FailJob');
    if (fatal) return fails('PodFailurePolicy', fatal.message);
  }
  const limit = spec.backoffLimit ?? 6;
  if (tally.total.failed > limit || restartsExceed(job, pods, limit))
    return fails('BackoffLimitExceeded', 'Job has reached the specified backoff limit');
  if (deadlineInMs(job, nowMs) === 0) return fails('DeadlineExceeded', 'Job was active longer than specified deadline');
  const { size } = tally.failedIndexes;
  if (spec.maxFailedIndexes !== undefined && size > spec.maxFailedIndexes)
    return fails('MaxFailedIndexesExceeded', 'Job has exceeded the specified maximal number of failed indexes');
  if (size > 0 && size + tally.succeededIndexes.size >= (spec.completions ?? 0))
    return fails('FailedIndexes', 'Job has failed indexes');
  return undefined;
}

/**
 * Whether the containers have restarted as often as the backoff limit allows. With `restartPolicy: OnFailure`, failures
 * appear as container restarts instead of failed pods.
 */
function restartsExceed({ spec }: Job, pods: readonly Pod[], limit: number): boolean {
  if (spec?.template?.spec?.restartPolicy !== 'OnFailure') return false;
  const restarts = pods
    .filter((pod) => !isFinished(pod))
    .flatMap(({ status }) => [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])])
    .reduce((sum, { restartCount }) => sum + restartCount, 0);
  return restarts > 0 && restarts >= limit;
}

/**
 * Returns the milliseconds until `activeDeadlineSeconds` expires. Returns undefined if the Job has no deadline, has not
 * started or is suspended.
 */
export function deadlineInMs({ spec, status }: Job, nowMs: number): number | undefined {
  if (spec?.activeDeadlineSeconds === undefined || !status?.startTime || spec.suspend) return undefined;
  return Math.max(0, Date.parse(status.startTime) + spec.activeDeadlineSeconds * 1000 - nowMs);
}

function success({ spec }: Job, pods: readonly Pod[], { total, succeededIndexes }: Tally): Verdict | undefined {
  const succeeds = (reason: string, message: string): Verdict => ({ type: 'SuccessCriteriaMet', reason, message });
  const policy = isIndexed(spec!) ? matchSuccessPolicy(spec!, succeededIndexes) : undefined;
  if (policy) return succeeds('SuccessPolicy', policy);
  // If `completions` is unset, one success is enough. Unless a success policy is met, the Job succeeds only once no pod
  // is active.
  const isEnough = total.succeeded >= (spec?.completions ?? 1);
  if (!isEnough || pods.some(isActive)) return undefined;
  return succeeds('CompletionsReached', 'Reached expected number of succeeded pods');
}
