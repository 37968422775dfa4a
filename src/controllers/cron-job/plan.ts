/** Computes the Job to start, the Jobs to delete and the status of a CronJob. Pure. */
import type { CronJob, CronJobStatus, Job } from '../../api/generated/types/batch-v1.ts';
import type { ObjectReference } from '../../api/generated/types/core-v1.ts';
import { readSchedule } from '../../api/kinds/cron-job/schedule.ts';
import { findCondition, isEnded } from '../job/verdict.ts';
import { isDeleting } from '../shared/owners.ts';
import { timestamp } from '../shared/time.ts';
import { dueStart, isKnownZone } from './starts.ts';

/** Holds the scheduled time of a Job. Manually created Jobs (`kubectl create job --from`) lack it. */
export const scheduledAnnotation = 'batch.kubernetes.io/cronjob-scheduled-timestamp';
const tooMany = 100;

export type CronJobEvent = readonly [type: 'Normal' | 'Warning', reason: string, message: string];

export interface CronJobPlan {
  /** The Jobs that the new Job replaces. They are deleted first. */
  readonly replace: readonly Job[];
  /** The scheduled time of the Job to create, in milliseconds since 1970. */
  readonly startMs: number | undefined;
  /** The status, not yet including the new Job. */
  readonly status: CronJobStatus;
  /** Finished Jobs beyond the history limits. */
  readonly expire: readonly Job[];
  readonly events: readonly CronJobEvent[];
  readonly requeueAfterMs: number | undefined;
}

/** `jobs` are the Jobs that the CronJob owns. */
export function planCronJob(cronJob: CronJob, jobs: readonly Job[], nowMs: number): CronJobPlan {
  const active = jobs.filter((job) => !isEnded(job) && !isDeleting(job) && isScheduled(job));
  const lastMs = lastStartMs(cronJob, jobs);
  const start =
    isDeleting(cronJob) || cronJob.spec?.suspend ? { events: [] } : nextStartOf(cronJob, active, lastMs, nowMs);
  const isReplacing = start.startMs !== undefined && cronJob.spec?.concurrencyPolicy === 'Replace';
  return {
    replace: isReplacing ? active : [],
    startMs: start.startMs,
    status: statusOf(cronJob, jobs, isReplacing ? [] : active, lastMs),
    expire: isDeleting(cronJob) ? [] : expired(cronJob, jobs),
    events: [...endings(cronJob, jobs), ...start.events],
    requeueAfterMs: start.nextMs === undefined ? undefined : Math.max(0, start.nextMs - nowMs),
  };
}

function isScheduled({ metadata }: Job): boolean {
  return metadata?.annotations?.[scheduledAnnotation] !== undefined;
}

/**
 * Returns the latest scheduled time in the status or on any Job. If a leader dies between creating a Job and writing
 * the status, its successor must not start or replace that Job again.
 */
function lastStartMs({ status }: CronJob, jobs: readonly Job[]): number | undefined {
  const starts = [status?.lastScheduleTime, ...jobs.map((job) => job.metadata?.annotations?.[scheduledAnnotation])];
  const known = starts.map((time) => Date.parse(time ?? '')).filter((ms) => !Number.isNaN(ms));
  return known.length > 0 ? Math.max(...known) : undefined;
}

interface Start {
  readonly startMs?: number | undefined;
  readonly nextMs?: number | undefined;
  readonly events: readonly CronJobEvent[];
}

/** Decides whether a Job is due. If several starts were missed, only the latest one is run. */
function nextStartOf(
  { spec, metadata }: CronJob,
  active: readonly Job[],
  lastStart: number | undefined,
  nowMs: number,
): Start {
  const schedule = readSchedule(spec!.schedule);
  if (typeof schedule === 'string') return { events: [['Warning', 'UnparseableSchedule', schedule]] };
  const zone = spec?.timeZone ?? ('zone' in schedule ? schedule.zone : undefined) ?? 'UTC';
  if (!isKnownZone(zone)) return { events: [['Warning', 'UnknownTimeZone', `unknown time zone ${zone}`]] };
  const deadlineMs = (spec?.startingDeadlineSeconds ?? Number.POSITIVE_INFINITY) * 1_000;
  const handledMs = lastStart ?? (Date.parse(metadata?.creationTimestamp ?? '') || nowMs);
  const { lastMs, missed, nextMs } = dueStart(schedule, zone, Math.max(handledMs, nowMs - deadlineMs), nowMs);
  if (lastMs === undefined) return { nextMs, events: nextMs === undefined ? [never(spec!.schedule)] : [] };
  const events: CronJobEvent[] = [];
  if (missed > tooMany) {
    const message = `More than ${tooMany} starts were missed; only the latest one is run`;
    events.push(['Warning', 'TooManyMissedTimes', message]);
  }
  if (spec?.concurrencyPolicy === 'Forbid' && active.length > 0) {
    const message = 'No Job was started: the previous Job is still running, and concurrencyPolicy is Forbid';
    return { nextMs, events: [['Normal', 'JobAlreadyActive', message]] };
  }
  return { startMs: lastMs, nextMs, events };
}

/** The event for a schedule that is never due, such as February 30. */
function never(schedule: string): CronJobEvent {
  return ['Warning', 'InvalidSchedule', `invalid schedule: ${schedule} : the date never occurs`];
}

export function referenceTo({ metadata }: Job): ObjectReference {
  const { namespace, name, uid } = metadata!;
  return { apiVersion: 'batch/v1', kind: 'Job', namespace, name, uid };
}

function statusOf(
  { status }: CronJob,
  jobs: readonly Job[],
  active: readonly Job[],
  lastMs: number | undefined,
): CronJobStatus {
  const successes = [status?.lastSuccessfulTime, ...jobs.map((job) => job.status?.completionTime)];
  const lastSuccessfulTime = successes
    .filter((time) => time !== undefined)
    .sort()
    .at(-1);
  const byName = (a: Job, b: Job) => (a.metadata!.name! < b.metadata!.name! ? -1 : 1);
  return {
    ...(active.length > 0 && { active: [...active].sort(byName).map(referenceTo) }),
    ...(lastMs !== undefined && { lastScheduleTime: timestamp(lastMs) }),
    ...(lastSuccessfulTime && { lastSuccessfulTime }),
  };
}

/** Returns events for the Jobs in `status.active` that have finished or disappeared. */
function endings({ status }: CronJob, jobs: readonly Job[]): CronJobEvent[] {
  return (status?.active ?? []).flatMap(({ uid, name }): CronJobEvent[] => {
    const job = jobs.find(({ metadata }) => metadata?.uid === uid);
    if (!job) return [['Normal', 'MissingJob', `Active job went missing: ${name}`]];
    if (!isEnded(job)) return [];
    const condition = findCondition(job, 'Complete') ? 'Complete' : 'Failed';
    return [['Normal', 'SawCompletedJob', `Saw completed job: ${name}, condition: ${condition}`]];
  });
}

function expired({ spec }: CronJob, jobs: readonly Job[]): Job[] {
  const startOf = ({ metadata, status }: Job) => status?.startTime ?? metadata?.creationTimestamp ?? '';
  const oldest = (type: string, limit: number) => {
    const ended = jobs.filter((job) => findCondition(job, type) && !isDeleting(job));
    ended.sort((a, b) => (startOf(a) < startOf(b) ? -1 : 1));
    return ended.slice(0, Math.max(0, ended.length - limit));
  };
  return [
    ...oldest('Complete', spec?.successfulJobsHistoryLimit ?? 3),
    ...oldest('Failed', spec?.failedJobsHistoryLimit ?? 1),
  ];
}

/**
 * Builds the Job for a scheduled time. Its name derives from the scheduled minute, so a retry after a crash finds the
 * existing Job.
 */
export function jobFor({ metadata, spec }: CronJob, startMs: number): Job {
  const template = spec!.jobTemplate;
  const { annotations, labels } = template.metadata ?? {};
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: {
      name: `${metadata?.name}-${Math.floor(startMs / 60_000)}`,
      namespace: metadata?.namespace,
      labels,
      annotations: { ...annotations, [scheduledAnnotation]: timestamp(startMs) },
    },
    spec: template.spec,
  };
}
