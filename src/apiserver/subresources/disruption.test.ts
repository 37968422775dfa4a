import { expect, test } from 'vitest';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { createTestApi } from '../testing/test-api.ts';

const key = { namespace: 'default', name: 'victim' };
const why = { type: 'DisruptionTarget', status: 'True', reason: 'Test', lastTransitionTime: '2026-01-02T03:04:05Z' };

async function setUp(terminationGracePeriodSeconds: number, finalizers?: string[]) {
  const { client } = await createTestApi();
  const spec = { nodeName: 'a', terminationGracePeriodSeconds, containers: [{ name: 'c', image: 'i' }] };
  const metadata = { ...key, finalizers };
  const pod = await client.create<Pod>(resources.pods, { apiVersion: 'v1', kind: 'Pod', metadata, spec });
  return { client, pod, get: () => client.get<Pod>(resources.pods, key) };
}

test.each([
  ['a grace period', 30, undefined],
  ['a finalizer', 0, ['example.com/keep']],
])(
  'a pod with %s gets its deletionTimestamp and the disruption condition in one write',
  async (_, seconds, finalizers) => {
    const { client, pod, get } = await setUp(seconds, finalizers);
    await client.disrupt!({ ...key, uid: pod.metadata!.uid }, why);
    const { metadata, status } = await get();
    expect(metadata!.deletionGracePeriodSeconds).toBe(seconds);
    expect(status!.conditions).toEqual([why]);
    expect(Number(metadata!.resourceVersion)).toBe(Number(pod.metadata!.resourceVersion) + 1);
    expect(pod.status?.conditions).toBeUndefined();
  },
);

test('a pod that is already terminating also gets the disruption condition, but only once', async () => {
  const { client, get } = await setUp(30);
  await client.delete(resources.pods, key);
  await client.disrupt!(key, why);
  const told = await get();
  expect(told.status!.conditions).toEqual([why]);
  await client.disrupt!(key, { ...why, lastTransitionTime: '2027-01-01T00:00:00Z' });
  expect(await get()).toEqual(told);
});

test('a pod without a grace period or finalizers is removed', async () => {
  const { client, get } = await setUp(0);
  await client.disrupt!(key, why);
  await expect(get()).rejects.toMatchObject({ reason: 'NotFound' });
});

test('a pod with the same name but another UID is not changed', async () => {
  const { client, pod, get } = await setUp(30);
  await expect(client.disrupt!({ ...key, uid: 'earlier' }, why)).rejects.toMatchObject({ reason: 'Conflict' });
  expect(await get()).toEqual(pod);
});
