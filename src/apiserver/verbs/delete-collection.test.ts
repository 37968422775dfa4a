import { expect, test, vi } from 'vitest';
import { resources } from '../../api/types.ts';
import { StoreError } from '../../store/types.ts';
import { configMap, createTestApi } from '../testing/test-api.ts';

test('a deletecollection that fails halfway does not claim that nothing was written', async () => {
  const { client, store } = await createTestApi();
  for (const name of ['a', 'b']) await client.create(resources.configMaps, configMap(name));
  const transact = store.transact.bind(store);
  vi.spyOn(store, 'transact')
    .mockImplementationOnce(transact)
    .mockRejectedValue(new StoreError('unavailable', 'there is no leader'));
  await expect(client.deleteCollection(resources.configMaps, { namespace: 'default' })).rejects.toMatchObject({
    reason: 'ServiceUnavailable',
    message: 'some of the objects may have been deleted: there is no leader',
    details: { retryAfterSeconds: 1 },
  });
  await expect.poll(async () => (await client.list(resources.configMaps, {})).items.length).toBe(1);
});
