/** Tests objects that are valid but extreme or useless: controllers report them as Kubernetes does, then go idle. */
import { afterEach, expect, it } from 'vitest';
import type { ReplicaSet } from '../api/generated/types/apps-v1.ts';
import type { CronJob, Job } from '../api/generated/types/batch-v1.ts';
import type { Event, Pod } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { ManualClock } from '../lib/clock.ts';
import { cronJobController } from './cron-job/controller.ts';
import { jobController } from './job/controller.ts';
import { replicaSetController } from './replicaset/controller.ts';
import { replicaSetKind } from './replicaset/kinds.ts';
import type { ControllerContext } from './runtime/context.ts';
import type { Runnable } from './runtime/control-loop.ts';
import { controllerOf } from './shared/owners.ts';
import { harness } from './testing/harness.ts';
import { replicaSetOf } from './testing/objects.ts';

const hourMs = 3_600_000;
const namespace = 'default';
let stop = () => {};
afterEach(() => stop());

function run(controller: (context: ControllerContext) => Runnable) {
  const clock = new ManualClock(Date.parse('2026-06-01T10:00:00Z'));
  const { client, context, stop: end } = harness(clock);
  stop = end;
  void controller(context).run();
  return {
    client,
    /** Returns the requests made during the next hour. An idle controller makes none. */
    async restingCalls() {
      await client.idle(50);
      client.calls.splice(0);
      for (let minute = 0; minute < 60; minute++) {
        clock.advance(hourMs / 60);
        await client.idle(2);
      }
      return client.calls.map(({ verb, resource }) => `${verb} ${resource.resource}`);
    },
  };
}

it('reports a CronJob scheduled for February 30 as invalid, once', async () => {
  const { client, restingCalls } = run(cronJobController);
  await client.create<CronJob>(resources.cronJobs, {
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    metadata: { name: 'never', namespace },
    spec: { schedule: '0 0 30 2 *', jobTemplate: { spec: { template: { spec: { containers: [{ name: 'c' }] } } } } },
  });
  await client.until(() => client.all(resources.events).length > 0);
  expect(client.all<Event>(resources.events)).toMatchObject([
    { type: 'Warning', reason: 'InvalidSchedule', message: expect.stringContaining('invalid schedule: 0 0 30 2 *') },
  ]);
  expect(await restingCalls()).toEqual([]);
  expect(client.all(resources.jobs)).toEqual([]);
});

it('resumes a Job with 100,000 indexes from its status, within its parallelism', async () => {
  const { client, restingCalls } = run(jobController);
  const name = 'wide';
  client.seed<Job>(resources.jobs, {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name, namespace, generation: 1 },
    spec: {
      completions: 100_000,
      parallelism: 20,
      completionMode: 'Indexed',
      backoffLimit: 6,
      selector: { matchLabels: { job: name } },
      template: { metadata: { labels: { job: name } }, spec: { restartPolicy: 'Never', containers: [{ name: 'c' }] } },
    },
    status: { completedIndexes: '0-99989,99999', succeeded: 99_991, startTime: '2026-06-01T09:00:00Z' },
  });
  await client.until(() => client.find<Job>(resources.jobs, { namespace, name })?.status?.active === 9);
  const indexes = client
    .all<Pod>(resources.pods)
    .map(({ metadata }) => metadata?.annotations?.['batch.kubernetes.io/job-completion-index']);
  expect(indexes.sort()).toEqual(Array.from({ length: 9 }, (_, index) => String(99_990 + index)));
  expect(await restingCalls()).toEqual([]);
});

it('two ReplicaSets with the same selector each manage only their own pods', async () => {
  const { client, restingCalls } = run((context) => replicaSetController(context, replicaSetKind));
  await client.create(resources.replicaSets, replicaSetOf('a', 3));
  await client.create(resources.replicaSets, replicaSetOf('b', 2));
  const has = (name: string, replicas: number) =>
    client.find<ReplicaSet>(resources.replicaSets, { namespace, name })?.status?.replicas === replicas;
  await client.until(() => has('a', 3) && has('b', 2));
  const owners = client.all<Pod>(resources.pods).map((pod) => controllerOf(pod)?.name);
  expect(owners.sort()).toEqual(['a', 'a', 'a', 'b', 'b']);
  expect(await restingCalls()).toEqual([]);
});
