/** Tests which Jobs are created and deleted, and that each start creates one Job despite leader changes. */

import { describe, expect, it } from 'vitest';
import type { CronJob, CronJobSpec, CronJobStatus, Job } from '../../api/generated/types/batch-v1.ts';
import { resources } from '../../api/types.ts';
import { storm } from '../testing/storm.ts';
import { cronJobController } from './controller.ts';
import { planCronJob, referenceTo, scheduledAnnotation } from './plan.ts';

const nowMs = Date.parse('2026-06-01T10:00:30Z');
const due = '2026-06-01T10:00:00Z';
const earlier = '2026-06-01T09:59:00Z';
const cronJobOf = (spec: Partial<CronJobSpec> = {}, status: CronJobStatus = {}): CronJob => ({
  apiVersion: 'batch/v1',
  kind: 'CronJob',
  metadata: { name: 'report', namespace: 'default', creationTimestamp: '2026-06-01T09:59:30Z' },
  spec: {
    schedule: '* * * * *',
    jobTemplate: { spec: { template: { spec: { restartPolicy: 'Never', containers: [{ name: 'c' }] } } } },
    ...spec,
  },
  status,
});
const job = (name: string, end?: 'Complete' | 'Failed', annotations = { [scheduledAnnotation]: earlier }): Job => ({
  metadata: { name, uid: name, namespace: 'default', creationTimestamp: `2026-06-01T09:0${name}:00Z`, annotations },
  status: { ...(end && { conditions: [{ type: end, status: 'True' }] }) },
});
const names = (some: readonly Job[]) => some.map(({ metadata }) => metadata?.name);
const reasons = (cronJob: CronJob, ...children: Job[]) =>
  planCronJob(cronJob, children, nowMs).events.map(([, reason]) => reason);

describe('planCronJob', () => {
  it('starts a due Job and requeues for the next start, unless it already ran, is suspended or is past its deadline', () => {
    expect(planCronJob(cronJobOf(), [], nowMs)).toMatchObject({ startMs: Date.parse(due), requeueAfterMs: 30_000 });
    expect(planCronJob(cronJobOf({}, { lastScheduleTime: due }), [], nowMs).startMs).toBeUndefined();
    expect(planCronJob(cronJobOf({ suspend: true }), [], nowMs).startMs).toBeUndefined();
    expect(planCronJob(cronJobOf({ startingDeadlineSeconds: 10 }), [], nowMs).startMs).toBeUndefined();
  });

  it('applies the concurrency policy and ignores manually created Jobs', () => {
    const plan = (concurrencyPolicy: string, child = job('1')) =>
      planCronJob(cronJobOf({ concurrencyPolicy }), [child], nowMs);
    expect(plan('Allow')).toMatchObject({ startMs: Date.parse(due), replace: [], status: { active: [{ name: '1' }] } });
    expect(plan('Forbid').startMs).toBeUndefined();
    expect(plan('Forbid', job('1', 'Complete')).startMs).toBe(Date.parse(due));
    expect(plan('Forbid', { metadata: { name: 'by-hand', uid: 'x' } }).startMs).toBe(Date.parse(due));
    expect(names(plan('Replace').replace)).toEqual(['1']);
  });

  it('counts a completed manual Job as a success', () => {
    const byHand: Job = {
      metadata: { name: 'by-hand' },
      status: { ...job('1', 'Complete').status, completionTime: due },
    };
    expect(planCronJob(cronJobOf(), [byHand], nowMs).status.lastSuccessfulTime).toBe(due);
  });

  it('does not repeat a scheduled run whose Job exists but is missing from the status', () => {
    const made = job('1', undefined, { [scheduledAnnotation]: due });
    for (const concurrencyPolicy of ['Allow', 'Forbid', 'Replace']) {
      const plan = planCronJob(cronJobOf({ concurrencyPolicy }, { lastScheduleTime: earlier }), [made], nowMs);
      expect(plan).toMatchObject({ startMs: undefined, replace: [], events: [], status: { lastScheduleTime: due } });
    }
  });

  it('runs only the latest of many missed scheduled times, and warns', () => {
    const cronJob = cronJobOf({}, { lastScheduleTime: '2026-01-01T00:00:00Z' });
    expect(planCronJob(cronJob, [], nowMs).startMs).toBe(Date.parse(due));
    expect(reasons(cronJob)).toEqual(['TooManyMissedTimes']);
  });

  it('applies the history limits and reports finished or missing active Jobs', () => {
    const ended = [job('1', 'Complete'), job('2', 'Complete'), job('3', 'Failed'), job('4', 'Failed')];
    const spec = { successfulJobsHistoryLimit: 1, failedJobsHistoryLimit: 0 };
    expect(names(planCronJob(cronJobOf(spec), ended, nowMs).expire)).toEqual(['1', '3', '4']);
    const active = [job('1'), job('9')].map(referenceTo);
    expect(reasons(cronJobOf({ suspend: true }, { active }), ended[0]!)).toEqual(['SawCompletedJob', 'MissingJob']);
  });
});

it.each([1, 2, 3, 4, 5, 6])('creates exactly one Job for a due start under random faults (seed %i)', async (seed) => {
  const year = new Date().getUTCFullYear();
  const creationTimestamp = `${year - 2}-06-01T00:00:00Z`;
  const key = { namespace: 'default', name: 'report' };
  const client = await storm({
    seed,
    controller: cronJobController,
    acts: [
      (api) =>
        api.create(resources.cronJobs, {
          ...cronJobOf({ schedule: '0 0 1 1 *', suspend: true }),
          metadata: { ...key, creationTimestamp },
        }),
      (api) => api.patch(resources.cronJobs, key, 'merge', { spec: { suspend: false } }),
      (api) => api.patch(resources.cronJobs, key, 'merge', { metadata: { labels: { touched: 'yes' } } }),
    ],
    isSettled: (api) => api.find<CronJob>(resources.cronJobs, key)?.status?.active?.length === 1,
  });
  expect(client.all<Job>(resources.jobs).map(({ metadata }) => metadata?.annotations)).toEqual([
    { [scheduledAnnotation]: `${year}-01-01T00:00:00Z` },
  ]);
});
