/** Computes the next step and the status of a Job from its pods. Pure. */
import type { Job, JobStatus } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { withoutZeros } from '../shared/counts.ts';
import { isDeleting } from '../shared/owners.ts';
import { isActive, isReady } from '../shared/pods.ts';
import { timestamp } from '../shared/time.ts';
import { burstReplicas } from '../workloads/burst.ts';
import { retryInMs } from './backoff.ts';
import { isTerminating, isTracked, type NewPod } from './pods.ts';
import { recordPods } from './record.ts';
import { planNewPods, surplusPods } from './size.ts';
import { type JobEvent, tellState } from './state.ts';
import { tallyPods } from './tally.ts';
import { deadlineInMs, judge } from './verdict.ts';

export interface JobObservation {
  readonly job: Job;
  /** The pods that the Job owns. */
  readonly pods: readonly Pod[];
  readonly nowMs: number;
}

/** The fields are listed in the order in which they must be applied. */
export interface JobPlan {
  readonly status: JobStatus;
  readonly events: readonly JobEvent[];
  /** Pods whose tracking finalizer is removed, because they are recorded in the status or do not count. */
  readonly untrack: readonly Pod[];
  /** Active pods that lack the tracking finalizer, such as adopted ones. They need it in order to be counted. */
  readonly track: readonly Pod[];
  readonly delete: readonly Pod[];
  readonly create: readonly NewPod[];
  readonly requeueAfterMs: number | undefined;
}

export function planJob({ job, pods, nowMs }: JobObservation): JobPlan {
  const spec = job.spec!;
  const tally = tallyPods(job, pods);
  const verdict = judge(job, pods, tally, nowMs);
  const active = pods.filter(isActive);
  const surplus = verdict || isDeleting(job) ? [] : surplusPods(spec, active, tally);
  const recorded = recordPods(job, pods, tally, verdict);
  const isSettled = pods.every((pod) => !isTracked(pod) && !isActive(pod) && !isTerminating(pod));
  const { conditions, events } = tellState(job, verdict, isSettled, nowMs);
  const isEnding = verdict !== undefined || isDeleting(job) || surplus.length > 0;
  const waitMs = isEnding ? 0 : retryInMs(job, pods, nowMs);
  const create = isEnding || spec.suspend || waitMs > 0 ? { pods: [], waitMs } : planNewPods(job, pods, tally, nowMs);
  const waits = [create.waitMs, deadlineInMs(job, nowMs) ?? 0].filter((ms) => ms > 0);
  const end = conditions.find(({ type }) => type === 'Complete');
  return {
    status: {
      ...(spec.suspend && !verdict ? {} : { startTime: job.status?.startTime ?? timestamp(nowMs) }),
      ...(end && { completionTime: end.lastTransitionTime }),
      ...(conditions.length > 0 && { conditions }),
      ...withoutZeros({ active: active.length }),
      ready: active.filter(isReady).length,
      terminating: pods.filter(isTerminating).length,
      ...recorded.status,
    },
    events,
    untrack: [...new Set([...recorded.untrack, ...surplus.filter(isTracked)])],
    track: isEnding ? [] : active.filter((pod) => !isTracked(pod)).slice(0, burstReplicas),
    delete: verdict ? active.slice(0, burstReplicas) : surplus,
    create: create.pods,
    requeueAfterMs: waits.length > 0 ? Math.min(...waits) : undefined,
  };
}
