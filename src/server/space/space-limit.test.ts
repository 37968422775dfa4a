import { expect, test } from 'vitest';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { isAdmittedWhenFull } from './admit-write.ts';
import { SpaceLimit } from './space-limit.ts';

const put = (key: string, value: Uint8Array) => ({ compare: [], success: [{ type: 'put', key, value } as const] });
const json = (metadata: object = {}, rest: object = {}) => Buffer.from(JSON.stringify({ metadata, ...rest }));
const text = (length: number) => 'x'.repeat(length);
const deleting = { deletionTimestamp: '2026-01-01T00:00:00Z' };
const large = { data: text(100_000) };

test.each([
  ['a new object', 'core/pods', undefined, json(), false, false],
  ['a small update', 'apps/deployments', json(), json({}, { spec: text(1_000) }), true, false],
  ['a large update', 'core/configmaps', json(), json({}, large), false, false],
  ['an update that adds nothing', 'apps/deployments', json({}, { spec: 5 }), json({}, { spec: 0 }), true, true],
  ['a large value rewritten', 'core/configmaps', json({}, large), json({}, large), true, false],
  ['a deletion timestamp', 'core/configmaps', json({}, large), json(deleting, large), true, true],
  ['the same, encrypted', 'core/secrets', Buffer.alloc(100_000), Buffer.alloc(100_100), true, true],
  ['data for a terminating object', 'core/configmaps', json(deleting), json(deleting, large), false, false],
  ["a pod's status", 'core/pods', json(), json({}, { status: text(10_000) }), true, true],
  ["a pod's annotations", 'core/pods', json(), json({ annotations: { a: text(10_000) } }), false, false],
  ['a revocation', 'trimast/revoked', undefined, json(), true, true],
])('when full: %s', (_, kind, before, after, inReserve, beyond) => {
  const admits = (load: number) => isAdmittedWhenFull(put(`/registry/${kind}/a/b`, after), load, () => before);
  expect([admits(1), admits(2)]).toEqual([inReserve, beyond]);
});

test("an etcd client's put in a nested transaction is refused when the store is full", () => {
  const transaction = put('/theirs', json());
  expect(isAdmittedWhenFull({ compare: [], success: [{ type: 'transaction', transaction }] }, 1, () => json())).toBe(
    false,
  );
});

test('small objects hit the memory limit long before the quota, and deletions free capacity', async () => {
  const limits = { memoryBytes: 400_000, heapBytes: 2 ** 30 };
  const limit = new SpaceLimit(limits);
  const { store } = createMemoryStore({ quota: { ...limits, bytes: 100_000, refusal: limit.refusal } });
  limit.follow(store);
  const keyOf = (index: number) => `/registry/core/pods/default/${index}`;
  let count = 0;
  const fill = async () => {
    for (; ; count++) await store.transact(put(keyOf(count), json()));
  };
  await expect(fill()).rejects.toMatchObject({ code: 'no-space', message: expect.stringContaining('more memory') });
  expect(store.usage().alarm).toBeUndefined();
  await store.transact(put(keyOf(0), json(deleting)));
  await store.transact({ compare: [], success: [0, 1].map((index) => ({ type: 'delete', key: keyOf(index) })) });
  await store.transact(put(keyOf(count), json()));

  const restarted = new SpaceLimit(limits);
  restarted.follow(store);
  expect(restarted.memoryLoad(store.usage())).toBe(limit.memoryLoad(store.usage()));
});

test('from 80 % usage a warning lists the largest kinds, and a full store accepts pods that have a controller until its reserve is used up', async () => {
  const limit = new SpaceLimit({ memoryBytes: 2 ** 30, heapBytes: 2 ** 30 });
  const { store } = createMemoryStore({ quota: { bytes: 1_000_000, heapBytes: 2 ** 30, refusal: limit.refusal } });
  limit.follow(store);
  let count = 0;
  const create = (kind: string, value: Uint8Array) =>
    store.transact(put(`/registry/${kind}/default/${count++}`, value));
  const addReports = async (reports: number) => {
    for (let left = reports; left > 0; left--) await create('example.com/reports', json({}, large));
  };
  await addReports(7);
  expect(limit.warning(store.usage())).toBeUndefined();
  await addReports(1);
  expect(limit.warning(store.usage())).toMatch(/nearly full.*\(80%\).* 8 reports\.example\.com \(0\.8 MiB\)/);
  await expect(addReports(3)).rejects.toThrow(/10 reports\.example\.com.*Delete objects/);
  expect(limit.warning(store.usage())).toContain('creates are refused');

  const owned = json({ ownerReferences: [{ controller: true }] }, large);
  await expect(create('core/pods', json())).rejects.toMatchObject({ code: 'no-space' });
  for (const _ of [1, 2, 3]) await create('core/pods', owned);
  await expect(create('core/pods', owned)).rejects.toMatchObject({ code: 'no-space' });
});

test("the refusal and the warning name the heap if the store's heap limit raised the alarm", async () => {
  const limit = new SpaceLimit({ memoryBytes: 2 ** 30, heapBytes: 2 ** 30 });
  const { store } = createMemoryStore({ quota: { bytes: 1_000_000, heapBytes: 1, refusal: limit.refusal } });
  limit.follow(store);
  await store.transact(put('/theirs/a', json()));
  await expect(store.transact(put('/theirs/b', json()))).rejects.toThrow('share of the heap');
  expect(limit.warning(store.usage())).toContain('share of the heap');
});
