/** Tests on the fake API that, under random faults, each success counts once and parallelism is respected. */
import { afterEach, expect, it } from 'vitest';
import type { Job, JobSpec } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import { isActive } from '../shared/pods.ts';
import { type Harness, harness } from '../testing/harness.ts';
import { storm } from '../testing/storm.ts';
import { jobController } from './controller.ts';
import { isTracked } from './pods.ts';

const key = { namespace: 'default', name: 'work' };
const create = (spec: Partial<JobSpec>) => (client: FakeApiClient) =>
  client.create<Job>(resources.jobs, {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { ...key },
    spec: {
      backoffLimit: 1_000,
      selector: { matchLabels: { job: 'u' } },
      template: { metadata: { labels: { job: 'u' } }, spec: { restartPolicy: 'Never', containers: [{ name: 'c' }] } },
      ...spec,
    },
  });
const suspend = (value: boolean) => (client: FakeApiClient) =>
  client.patch(resources.jobs, key, 'merge', { spec: { suspend: value } });
const statusOf = (client: FakeApiClient) => client.find<Job>(resources.jobs, key)?.status;
const has = (type: string) => (client: FakeApiClient) =>
  statusOf(client)?.conditions?.some((one) => one.type === type) === true;

it.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])('counts every success once under random faults (seed %i)', async (seed) => {
  const parallelism = 3;
  const completions = 12;
  const succeeded = new Set<string>();
  const indexed = seed % 2 === 0;
  const client = await storm({
    seed,
    controller: jobController,
    acts: [
      create({ parallelism, completions, completionMode: indexed ? 'Indexed' : 'NonIndexed' }),
      suspend(true),
      suspend(false),
    ],
    eventsPerAct: 40,
    stormyEnding: (_, random) => (random.chance(0.6) ? 'Succeeded' : 'Failed'),
    ending: () => 'Succeeded',
    invariant: (state) => {
      const pods = state.all<Pod>(resources.pods);
      expect(pods.filter(isActive).length).toBeLessThanOrEqual(parallelism);
      // Collect every pod that succeeded. There may be more than `completions`, because the Job does not count a pod
      // that became surplus before it succeeded.
      for (const { status, metadata } of pods) if (status?.phase === 'Succeeded') succeeded.add(metadata!.uid!);
    },
    isSettled: has('Complete'),
  });
  expect(statusOf(client)).toMatchObject({ succeeded: completions, uncountedTerminatedPods: {} });
  expect(succeeded.size).toBeGreaterThanOrEqual(completions);
  if (indexed) expect(statusOf(client)?.completedIndexes).toBe('0-11');
  expect(client.all<Pod>(resources.pods).filter(isTracked)).toEqual([]);
});

let h: Harness | undefined;
afterEach(() => h?.stop());

it('removes the tracking finalizer from the pods of a deleted Job, and deletes a finished Job whose TTL has expired', async () => {
  h = harness();
  const { client } = h;
  void jobController(h.context).run();
  const pods = () => client.all<Pod>(resources.pods);
  await create({ parallelism: 2, completions: 2 })(client);
  await client.until(() => pods().length === 2);
  client.remove(resources.jobs, key);
  await client.until(() => !pods().some(isTracked));

  await create({ parallelism: 0, completions: 0, ttlSecondsAfterFinished: 0 })(client);
  await client.until(() => client.find<Job>(resources.jobs, key)?.metadata?.deletionTimestamp !== undefined);
});
