import { describe, expect, it } from 'vitest';
import type { Job, JobSpec, JobStatus } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { timestamp } from '../shared/time.ts';
import { readIndexes, writeIndexes } from './indexes.ts';
import { planJob } from './plan.ts';
import { type NewPod, podFor } from './pods.ts';

const nowMs = 10_000_000;
const jobOf = (spec: Partial<JobSpec> = {}, status: JobStatus = {}): Job => ({
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata: { name: 'work', namespace: 'default', uid: 'u' },
  spec: {
    parallelism: 2,
    completions: 3,
    backoffLimit: 6,
    completionMode: 'NonIndexed',
    podReplacementPolicy: 'TerminatingOrFailed',
    selector: { matchLabels: { job: 'u' } },
    template: { metadata: { labels: { job: 'u' } }, spec: { restartPolicy: 'Never', containers: [{ name: 'c' }] } },
    ...spec,
  },
  status: { startTime: timestamp(nowMs - 60_000), ...status },
});
let sequence = 0;
interface Options extends NewPod {
  readonly code?: number;
  readonly endedMs?: number;
  readonly tracked?: boolean;
  readonly deleting?: boolean;
}
const pod = (phase: string, { code = 1, endedMs = 0, tracked = true, deleting = false, ...one }: Options = {}): Pod => {
  const made = podFor(jobOf({ completions: 9 }), one);
  const name = `p${sequence++}`;
  const terminated = { exitCode: phase === 'Failed' ? code : 0, finishedAt: timestamp(endedMs) };
  const state = phase === 'Failed' || phase === 'Succeeded' ? { terminated } : {};
  return {
    ...made,
    metadata: {
      ...made.metadata,
      name,
      uid: name,
      ...(!tracked && { finalizers: [] }),
      ...(deleting && { deletionTimestamp: timestamp(nowMs) }),
    },
    status: { phase, containerStatuses: [{ name: 'c', image: '', imageID: '', ready: false, restartCount: 0, state }] },
  };
};
const uids = (pods: readonly Pod[]) => pods.map(({ metadata }) => metadata!.uid);
const plan = (job: Job, ...pods: Pod[]) => planJob({ job, pods, nowMs });
const types = (job: Job, ...pods: Pod[]) =>
  plan(job, ...pods).status.conditions?.map(({ type, reason }) => `${type} ${reason}`);

describe('planJob', () => {
  it('runs no more pods than parallelism and the remaining completions allow', () => {
    expect(plan(jobOf()).create).toHaveLength(2);
    expect(plan(jobOf(), pod('Running')).create).toHaveLength(1);
    expect(plan(jobOf({}, { succeeded: 2 }), pod('Running')).create).toHaveLength(0);
    expect(plan(jobOf({ parallelism: 1 }), pod('Running'), pod('Pending')).delete).toHaveLength(1);
    expect(plan(jobOf({ suspend: true }), pod('Running')).delete).toHaveLength(1);
  });

  it('counts a pod in three steps: list it as uncounted, remove its finalizer, increment the counter', () => {
    const done = pod('Succeeded');
    const first = plan(jobOf(), done);
    expect(first.status.uncountedTerminatedPods).toEqual({ succeeded: uids([done]) });
    expect(first.status.succeeded).toBeUndefined();
    expect(first.untrack).toEqual([done]);
    const again = plan(jobOf({}, first.status), done);
    expect([again.status.uncountedTerminatedPods, again.untrack]).toEqual([{ succeeded: uids([done]) }, [done]]);
    const last = plan(jobOf({}, first.status), { ...done, metadata: { ...done.metadata, finalizers: [] } });
    expect(last.status).toMatchObject({ succeeded: 1, uncountedTerminatedPods: {} });
    expect(last.create).toHaveLength(2);
  });

  it('sets SuccessCriteriaMet first, and Complete once all pods are counted', () => {
    const done = jobOf({ completions: 1 }, { succeeded: 1 });
    const decided = plan(done);
    expect(decided.status.conditions).toMatchObject([{ type: 'SuccessCriteriaMet', reason: 'CompletionsReached' }]);
    const ended = plan(jobOf({ completions: 1 }, decided.status));
    expect(ended.status.conditions?.map(({ type }) => type)).toEqual(['SuccessCriteriaMet', 'Complete']);
    expect(ended.status.completionTime).toBeDefined();
  });

  it('backs off after failures and, once backoffLimit is exceeded, fails the Job and deletes its running pods', () => {
    const failures = [pod('Failed', { endedMs: nowMs - 5_000 }), pod('Failed', { endedMs: nowMs - 30_000 })];
    expect(plan(jobOf(), ...failures)).toMatchObject({ create: [], requeueAfterMs: 15_000 });
    const running = pod('Running');
    const result = plan(jobOf({ backoffLimit: 1 }), ...failures, running);
    expect(result.status.conditions).toMatchObject([{ type: 'FailureTarget', reason: 'BackoffLimitExceeded' }]);
    expect(result.status.uncountedTerminatedPods?.failed).toHaveLength(3);
    expect(result.delete).toEqual([running]);
  });

  it('fails a Job at activeDeadlineSeconds, unless it is suspended', () => {
    expect(types(jobOf({ activeDeadlineSeconds: 60 }))).toEqual(['FailureTarget DeadlineExceeded']);
    expect(plan(jobOf({ activeDeadlineSeconds: 90 })).requeueAfterMs).toBe(30_000);
    expect(types(jobOf({ activeDeadlineSeconds: 60, suspend: true }))).toEqual(['Suspended JobSuspended']);
  });

  it('applies the FailJob and Ignore actions of the pod failure policy', () => {
    const onExitCodes = { operator: 'In', values: [42] };
    const rule = (action: string) => ({
      podReplacementPolicy: 'Failed',
      podFailurePolicy: { rules: [{ action, onExitCodes }] },
    });
    const failed = pod('Failed', { code: 42 });
    expect(types(jobOf(rule('FailJob')), failed)).toEqual(['FailureTarget PodFailurePolicy']);
    const ignored = plan(jobOf({ ...rule('Ignore'), backoffLimit: 0 }), failed);
    expect(ignored.status.uncountedTerminatedPods).toEqual({});
    expect(ignored.untrack).toEqual([failed]);
    expect(ignored.create).toHaveLength(2);
  });

  it('adds the tracking finalizer to adopted pods, and removes it from all pods once the Job is deleted', () => {
    const [adopted, own] = [pod('Running', { tracked: false }), pod('Running')];
    expect(plan(jobOf(), adopted, own)).toMatchObject({ track: [adopted], untrack: [] });
    const { metadata, ...rest } = jobOf();
    const deleted = { ...rest, metadata: { ...metadata, deletionTimestamp: timestamp(nowMs) } };
    expect(plan(deleted, adopted, own)).toMatchObject({ track: [], untrack: [own], create: [], delete: [] });
  });

  it('replaces a terminating pod immediately or only after it has failed, per podReplacementPolicy', () => {
    const ending = pod('Running', { deleting: true });
    expect(plan(jobOf(), ending).create).toHaveLength(2);
    const patient = jobOf({ podReplacementPolicy: 'Failed' });
    expect(plan(patient, ending).create).toHaveLength(1);
    const stopped = { ...ending, metadata: { ...ending.metadata, deletionGracePeriodSeconds: 0 } };
    expect(plan(patient, stopped).create).toHaveLength(2);
  });
});

describe('planJob for indexed Jobs', () => {
  const indexed = { completionMode: 'Indexed', completions: 4, parallelism: 4 };

  it('creates pods only for indexes that are neither running nor complete, and deletes a duplicate pod of an index', () => {
    const result = plan(jobOf(indexed), pod('Succeeded', { index: 1 }), pod('Running', { index: 2 }));
    expect(result.create.map(({ index }) => index)).toEqual([0, 3]);
    expect(result.status).toMatchObject({ succeeded: 1, completedIndexes: '1' });
    expect(plan(jobOf(indexed), pod('Running', { index: 2 }), pod('Running', { index: 2 })).delete).toHaveLength(1);
  });

  it('applies the backoff limit per index, and passes the failure count to the next pod', () => {
    const limited = { ...indexed, backoffLimitPerIndex: 1, backoffLimit: 2 ** 31 - 1 };
    const first = pod('Failed', { index: 0, failures: { counted: 0, ignored: 0 } });
    const retried = plan(jobOf(limited), first);
    expect(retried.create[0]).toEqual({ index: 0, failures: { counted: 1, ignored: 0 } });
    // The failed pod keeps its finalizer until its replacement exists.
    expect(retried.untrack).toEqual([]);
    const second = pod('Failed', { index: 0, failures: { counted: 1, ignored: 0 } });
    const given = plan(jobOf(limited), first, second);
    expect(given.status.failedIndexes).toBe('0');
    expect(given.untrack).toHaveLength(2);
    expect(given.create.map(({ index }) => index)).toEqual([1, 2, 3]);
    expect(types(jobOf({ ...limited, maxFailedIndexes: 0 }), second)).toEqual([
      'FailureTarget MaxFailedIndexesExceeded',
    ]);
  });

  it('sets SuccessCriteriaMet as soon as the success policy is met, and deletes the remaining pods', () => {
    const successPolicy = { rules: [{ succeededIndexes: '0,2-3', succeededCount: 2 }] };
    const running = pod('Running', { index: 3 });
    const pods = [pod('Succeeded', { index: 0 }), pod('Succeeded', { index: 2 }), running];
    const result = plan(jobOf({ ...indexed, successPolicy }), ...pods);
    expect(result.status.conditions).toMatchObject([{ type: 'SuccessCriteriaMet', reason: 'SuccessPolicy' }]);
    expect(result.delete).toEqual([running]);
    expect(result.status.uncountedTerminatedPods).toEqual({});
  });
});

it('round-trips index lists', () => {
  for (const text of ['', '0', '1,2', '1,3-5,7', '0-99']) expect(writeIndexes(readIndexes(text))).toBe(text);
});
