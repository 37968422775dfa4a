import { expect, test } from 'vitest';
import type { Job, JobStatus } from '../../generated/types/batch-v1.ts';
import type { PodSpec } from '../../generated/types/core-v1.ts';
import { create } from '../testing/harness.ts';
import { validateJobStatusUpdate, validateJobUpdate } from './validate-update.ts';

const startTime = '2026-01-01T00:00:00Z';
const suspended = (status: string) => [{ type: 'Suspended', status }];

function jobOf(suspend: boolean, status: JobStatus): Job {
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'a', image: 'b' }] } };
  return { ...(create('Job', { metadata: { name: 'a', uid: 'u' }, spec: { suspend, template } }) as Job), status };
}

function accepts(old: Job, alter: (spec: PodSpec) => unknown): boolean {
  const job = structuredClone(old);
  alter(job.spec!.template.spec!);
  return validateJobUpdate(job, old).length === 0;
}

test.each<[boolean, JobStatus, boolean]>([
  [true, {}, true],
  [true, { startTime, conditions: suspended('True') }, true],
  [true, { startTime, conditions: suspended('True'), active: 1 }, false],
  [true, { startTime }, false],
  [false, { startTime, conditions: suspended('True') }, false],
])('with suspend %s and status %j, resources and placement are mutable: %s', (suspend, status, expected) => {
  const old = jobOf(suspend, status);
  expect(accepts(old, (spec) => (spec.containers[0]!.resources = { requests: { cpu: '2' } }))).toBe(expected);
  expect(accepts(old, (spec) => (spec.nodeSelector = { zone: 'a' }))).toBe(expected);
  expect(accepts(old, (spec) => (spec.containers[0]!.image = 'c'))).toBe(false);
});

test('the start time of an unsuspended Job may change only in the update that resumes the Job', () => {
  const job = jobOf(false, { startTime: '2026-01-02T00:00:00Z', conditions: suspended('False') });
  const after = (status: string) =>
    validateJobStatusUpdate(job, jobOf(false, { startTime, conditions: suspended(status) }));
  expect(after('True')).toEqual([]);
  expect(after('False').map(({ field }) => field)).toEqual(['status.startTime']);
});
