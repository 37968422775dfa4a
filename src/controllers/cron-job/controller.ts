/**
 * Creates Jobs according to the schedule of their CronJob, and deletes those that are replaced or exceed the history
 * limits.
 */
import type { CronJob, Job } from '../../api/generated/types/batch-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { metrics } from '../../lib/metrics/registry.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { isNamespaceTerminating } from '../shared/errors.ts';
import { controllerOf } from '../shared/owners.ts';
import { timestamp } from '../shared/time.ts';
import { jobFor, planCronJob, referenceTo } from './plan.ts';

const workers = 8;

const skews = metrics.histogram({
  name: 'cronjob_controller_job_creation_skew_duration_seconds',
  help: 'Time between when a Job was due and when it was created, in seconds.',
  buckets: Array.from({ length: 10 }, (_, index) => 2 ** index),
});

export function cronJobController(context: ControllerContext): Runnable {
  const loop = new ControlLoop<CronJob>(context, { resource: resources.cronJobs, kind: 'CronJob' });
  const jobs = loop.owns<Job>(resources.jobs);

  return loop.runs(workers, async (cronJob) => {
    const plan = planCronJob(cronJob, jobs.of(cronJob), loop.nowMs);
    for (const [type, reason, message] of plan.events) loop.recorder.record(cronJob, type, reason, message);
    await Promise.all([...plan.replace, ...plan.expire].map((job) => remove(cronJob, job)));
    let { status } = plan;
    if (plan.startMs !== undefined) {
      const job = await start(cronJob, plan.startMs);
      const active = job ? [...(status.active ?? []), referenceTo(job)] : status.active;
      status = { ...status, ...(active && { active }), lastScheduleTime: timestamp(plan.startMs) };
    }
    await loop.writeStatus(cronJob, status);
    return plan;
  });

  async function remove(cronJob: CronJob, job: Job): Promise<void> {
    await gone(jobs.delete(cronJob, job));
    loop.recorder.record(cronJob, 'Normal', 'SuccessfulDelete', `Deleted job ${job.metadata?.name}`);
  }

  /** Creates the Job for the start at `startMs`. Returns undefined if the namespace is terminating. */
  async function start(cronJob: CronJob, startMs: number): Promise<Job | undefined> {
    const wanted = jobFor(cronJob, startMs);
    const { namespace, name = '' } = wanted.metadata!;
    try {
      const job = await jobs.create(cronJob, wanted);
      skews.with().observe((loop.nowMs - startMs) / 1_000);
      loop.recorder.record(cronJob, 'Normal', 'SuccessfulCreate', `Created job ${name}`);
      return job;
    } catch (error) {
      if (isNamespaceTerminating(error)) return undefined;
      // An earlier reconcile may have created the Job without writing the status.
      const present =
        isReason(error, 'AlreadyExists') && (await gone(context.client.get<Job>(resources.jobs, { namespace, name })));
      if (present && controllerOf(present)?.uid === cronJob.metadata?.uid) return present;
      loop.recorder.record(
        cronJob,
        'Warning',
        'FailedCreate',
        `Error creating job: ${String((error as Error).message)}`,
      );
      throw error;
    }
  }
}
