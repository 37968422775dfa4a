import { expect, test, vi } from 'vitest';
import type { ComponentStatus } from '../../api/generated/types/core-v1.ts';
import { StoreError } from '../../store/types.ts';
import { createTestApi } from '../testing/test-api.ts';

const statuses = { group: '', version: 'v1', resource: 'componentstatuses' };

test('the store is the only component, and is unhealthy without a quorum', async () => {
  const { client, store } = await createTestApi();
  const { items } = await client.list<ComponentStatus>(statuses);
  expect(items).toMatchObject([{ metadata: { name: 'store' }, conditions: [{ type: 'Healthy', status: 'True' }] }]);
  expect((await client.list(statuses, { labelSelector: 'a=b' })).items).toEqual([]);
  await expect(client.get(statuses, { name: 'etcd-0' })).rejects.toThrow('not found');
  vi.spyOn(store, 'linearizable').mockRejectedValue(new StoreError('unavailable', 'no leader'));
  const { conditions } = await client.get<ComponentStatus>(statuses, { name: 'store' });
  expect(conditions).toEqual([{ type: 'Healthy', status: 'False', error: expect.stringMatching(/./) }]);
});
