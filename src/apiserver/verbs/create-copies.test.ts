import { expect, it } from 'vitest';
import type { Pod, ResourceQuota } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { defaultTolerations } from '../admission/default-tolerations.ts';
import { createLocalClient } from '../local-client.ts';
import { admin, createTestApi } from '../testing/test-api.ts';

const template: Pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: {
    generateName: 'web-',
    namespace: 'default',
    labels: { app: 'web' },
    annotations: { note: '"name":"web-"' },
  },
  spec: { containers: [{ name: 'main', image: 'busybox' }] },
};
const values = (results: readonly PromiseSettledResult<Pod>[]) =>
  results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
const failures = (results: readonly PromiseSettledResult<Pod>[]) =>
  results.flatMap((result) => (result.status === 'rejected' ? [result.reason.message] : []));

/** Strips the fields that are unique to each pod, including the name of its token volume. */
function common({ metadata, ...pod }: Pod): unknown {
  const { name: _, uid: __, resourceVersion: ___, ...rest } = metadata!;
  return JSON.parse(JSON.stringify({ ...pod, metadata: rest }).replaceAll(/kube-api-access-\w+/g, 'kube-api-access'));
}

it('creates the same objects as separate creates, in one log entry', async () => {
  const clock = { nowMs: () => 1_000_000, monotonicMs: () => 0, setTimer: () => () => undefined };
  const { client, proposer } = await createTestApi({ clock });
  const single = await client.create(resources.pods, template);
  const entries = proposer.log.length;
  const made = values(await client.createCopies(resources.pods, template, 50));
  expect(proposer.log.length).toBe(entries + 1);
  expect(new Set(made.map(({ metadata }) => metadata!.name)).size).toBe(50);
  expect(new Set(made.map(({ metadata }) => metadata!.uid)).size).toBe(50);
  for (const pod of made) expect(common(pod)).toEqual(common(single));
  const { items } = await client.list<Pod>(resources.pods, { namespace: 'default' });
  const byName = (a: Pod, b: Pod) => (a.metadata!.name! < b.metadata!.name! ? -1 : 1);
  expect(items).toEqual([...made, single].sort(byName));
});

it('splits 500 copies over several log entries', async () => {
  const { client, proposer } = await createTestApi();
  const entries = proposer.log.length;
  expect(values(await client.createCopies(resources.pods, template, 500))).toHaveLength(500);
  expect(proposer.log.length).toBeGreaterThan(entries + 1);
});

it('retries with another name if one is taken', async () => {
  let draws = 0;
  // Makes the first three pods draw the same name suffix.
  const random = () => (draws++ < 15 ? 0 : Math.random());
  const { client } = await createTestApi({ random });
  const made = values(await client.createCopies(resources.pods, template, 4));
  expect(new Set(made.map(({ metadata }) => metadata!.name)).size).toBe(4);
  expect(made.filter(({ metadata }) => metadata!.name === 'web-bbbbb')).toHaveLength(1);
});

it('runs admission for each pod if a plugin may treat the copies differently', async () => {
  const seen: string[] = [];
  const judge = { name: 'Judge', handles: () => true, validate: ({ name }: { name: string }) => void seen.push(name) };
  const { client, api } = await createTestApi({ admission: [defaultTolerations, judge] });
  seen.length = 0;
  const made = values(await client.createCopies(resources.pods, template, 5));
  expect(seen.sort()).toEqual(made.map(({ metadata }) => metadata!.name).sort());
  expect(api.count({ resource: resources.pods })).toBe(5);
});

it('enforces the quota for each pod', async () => {
  const { client } = await createTestApi();
  const quota = { group: '', version: 'v1', resource: 'resourcequotas' } as const;
  const metadata = { name: 'few', namespace: 'default' };
  const spec = { hard: { pods: '3' } };
  await client.create<ResourceQuota>(quota, { apiVersion: 'v1', kind: 'ResourceQuota', metadata, spec });
  const status = { hard: { pods: '3' }, used: { pods: '0' } };
  await client.patch(quota, { namespace: 'default', name: 'few' }, 'merge', { status }, 'status');
  const results = await client.createCopies(resources.pods, template, 5);
  expect(values(results)).toHaveLength(3);
  const refusal = expect.stringContaining('exceeded quota');
  expect(failures(results)).toEqual([refusal, refusal]);
});

it("reports a failure for each copy if the template is invalid or the leader's term is over", async () => {
  const { api, client, proposer } = await createTestApi();
  const wrong = { ...template, spec: { containers: [] } };
  expect(failures(await client.createCopies(resources.pods, wrong, 2))).toHaveLength(2);
  const old = createLocalClient(api, { user: admin, fenceTerm: 1 });
  proposer.setTerm(2);
  const late = failures(await old.createCopies(resources.pods, template, 3));
  expect(late).toEqual(Array.from({ length: 3 }, () => expect.stringContaining('term is over')));
  expect((await client.list(resources.pods)).items).toEqual([]);
});
