import { expect, test } from 'vitest';
import type { ConfigMap } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { configMap, createTestApi } from './testing/test-api.ts';

const key = { namespace: 'default', name: 'shared' };
const names = Array.from({ length: 100 }, (_, index) => `key-${index}`);

test('concurrent patches without a resourceVersion all succeed', async () => {
  const { client } = await createTestApi();
  await client.create(resources.configMaps, configMap(key.name));
  await Promise.all(names.map((name) => client.patch(resources.configMaps, key, 'merge', { data: { [name]: 'x' } })));
  const { data } = await client.get<ConfigMap>(resources.configMaps, key);
  expect(Object.keys(data!).sort()).toEqual(names.toSorted());
});

test('only one of several concurrent updates with the same resourceVersion succeeds', async () => {
  const { client } = await createTestApi();
  const created = await client.create(resources.configMaps, configMap(key.name));
  const results = await Promise.allSettled(
    names.map((name) => client.update(resources.configMaps, { ...created, data: { name } })),
  );
  const reasons = results.flatMap((result) => (result.status === 'rejected' ? [result.reason.reason] : []));
  expect(reasons).toEqual(names.slice(1).map(() => 'Conflict'));
});
