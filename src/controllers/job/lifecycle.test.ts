/** Tests changes to a running Job against the real API server, which validates each status. */
import { expect, it, onTestFinished } from 'vitest';
import type { Job, JobSpec } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { createTestApi } from '../../apiserver/testing/test-api.ts';
import { isActive } from '../shared/pods.ts';
import { contextFor } from '../testing/harness.ts';
import { jobController } from './controller.ts';
import { isTracked } from './pods.ts';

const key = { namespace: 'default', name: 'work' };
const poll = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 20_000 });

async function setUp(spec: Partial<JobSpec>) {
  const { client } = await createTestApi();
  const template = { spec: { restartPolicy: 'Never', nodeName: 'n1', containers: [{ name: 'c', image: 'i' }] } };
  const create = () => client.create<Job>(resources.jobs, { metadata: key, spec: { template, ...spec } });
  await create();
  const lead = () => {
    const { context, stop } = contextFor(client);
    onTestFinished(stop);
    void jobController(context).run();
    return stop;
  };
  const pods = async () => (await client.list<Pod>(resources.pods)).items;
  const status = async () => (await client.get<Job>(resources.jobs, key)).status;
  return {
    client,
    create,
    lead,
    stop: lead(),
    pods,
    status,
    active: async () => (await pods()).filter(isActive).length,
    conditions: async () => (await status())?.conditions?.flatMap((one) => (one.status === 'True' ? [one.type] : [])),
    change: (change: Partial<JobSpec>) => client.patch(resources.jobs, key, 'merge', { spec: change }),
    end({ metadata }: Pod, exitCode: number) {
      const state = { terminated: { exitCode } };
      const containerStatuses = [{ name: 'c', image: 'i', imageID: '', ready: false, restartCount: 0, state }];
      const patch = { status: { phase: exitCode === 0 ? 'Succeeded' : 'Failed', containerStatuses } };
      return client.patch(resources.pods, { ...key, name: metadata!.name! }, 'merge', patch, 'status');
    },
  };
}

it('completes a suspended Job with zero completions', async () => {
  const t = await setUp({ completions: 0, suspend: true });
  await poll(t.conditions).toContain('Complete');
});

it('counts no failure for pods that a suspension stops, and resumes under another leader', async () => {
  const t = await setUp({ completions: 2, parallelism: 2, backoffLimit: 0 });
  await poll(t.status).toMatchObject({ active: 2 });
  await t.change({ suspend: true });
  await poll(t.active).toBe(0);
  for (const pod of await t.pods()) await t.end(pod, 143);
  t.stop();
  await t.change({ suspend: false });
  t.lead();
  await poll(t.status).toMatchObject({ active: 2, startTime: expect.any(String) });
  expect([(await t.status())?.failed, await t.conditions()]).toEqual([undefined, []]);
});

it("scales a Job's pods down and up when parallelism changes, without counting failures", async () => {
  const t = await setUp({ parallelism: 4, backoffLimit: 0 });
  for (const parallelism of [4, 1, 3]) {
    await t.change({ parallelism });
    await poll(t.status).toMatchObject({ active: parallelism });
  }
  expect((await t.status())?.failed).toBeUndefined();
});

it('drops completed indexes beyond the new size of an elastic Job', async () => {
  const t = await setUp({ completionMode: 'Indexed', completions: 3, parallelism: 3 });
  await poll(t.active).toBe(3);
  await t.end((await t.pods())[2]!, 0);
  await poll(t.status).toMatchObject({ succeeded: 1, completedIndexes: '2' });
  await t.change({ completions: 1, parallelism: 1 });
  await poll(t.status).toMatchObject({ active: 1 });
  for (const pod of (await t.pods()).filter((one) => one.status?.phase !== 'Succeeded')) await t.end(pod, 0);
  await poll(t.conditions).toContain('Complete');
  expect(await t.status()).toMatchObject({ succeeded: 1, completedIndexes: '0' });
});

it('drops failed indexes beyond the new size of an elastic Job', async () => {
  const t = await setUp({ completionMode: 'Indexed', completions: 3, parallelism: 3, backoffLimitPerIndex: 0 });
  await poll(t.active).toBe(3);
  await t.end((await t.pods())[2]!, 1);
  await poll(t.status).toMatchObject({ failed: 1, failedIndexes: '2' });
  await t.change({ completions: 1, parallelism: 1 });
  await poll(t.status).toMatchObject({ active: 1, failedIndexes: '' });
  expect(await t.conditions()).toBeUndefined();
});

it('applies podFailurePolicy to a pod that failed and was deleted while no controller ran', async () => {
  const rules = [{ action: 'FailJob', onExitCodes: { operator: 'In', values: [5] } }];
  const t = await setUp({ podFailurePolicy: { rules } });
  await poll(t.status).toMatchObject({ active: 1 });
  t.stop();
  const [pod] = await t.pods();
  await t.end(pod!, 5);
  await t.client.delete(resources.pods, { ...key, name: pod!.metadata!.name! });
  t.lead();
  await poll(t.conditions).toContain('Failed');
  expect([(await t.status())?.failed, await t.pods()]).toEqual([1, []]);
});

it('removes all tracking finalizers once backoffLimit is exceeded, and sets Failed only after the pods have stopped', async () => {
  const t = await setUp({ completions: 3, parallelism: 3, backoffLimit: 0 });
  await poll(t.active).toBe(3);
  const [first, ...others] = await t.pods();
  await t.end(first!, 1);
  await poll(t.status).toMatchObject({ failed: 3, terminating: 2 });
  expect([await t.conditions(), (await t.pods()).filter(isTracked)]).toEqual([['FailureTarget'], []]);
  for (const pod of others) await t.end(pod, 143);
  await poll(t.conditions).toContain('Failed');
});

it('starts a recreated Job, and removes the tracking finalizer from the pods of the deleted Job', async () => {
  const t = await setUp({});
  await poll(t.status).toMatchObject({ active: 1 });
  t.stop();
  await t.client.delete(resources.jobs, key, { propagationPolicy: 'Background' });
  const { metadata } = await t.create();
  t.lead();
  const owners = async () => (await t.pods()).filter(isTracked).map((pod) => pod.metadata?.ownerReferences?.[0]?.uid);
  await poll(owners).toEqual([metadata?.uid]);
});
