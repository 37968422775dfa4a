import { expect, test, vi } from 'vitest';
import { resources } from '../../api/types.ts';
import { configMap, createTestApi, namespace } from '../testing/test-api.ts';

/** Creates a ConfigMap in the namespace `team`, which `meanwhile` changes between the admission and the write. */
async function createWhile(
  meanwhile: (client: Awaited<ReturnType<typeof createTestApi>>['client']) => Promise<unknown>,
) {
  const { client, store } = await createTestApi();
  await client.create(resources.namespaces, namespace('team'));
  const transact = store.transact.bind(store);
  vi.spyOn(store, 'transact').mockImplementationOnce(async (...args) => {
    await meanwhile(client);
    return transact(...args);
  });
  return client.create(resources.configMaps, { ...configMap('a'), metadata: { name: 'a', namespace: 'team' } });
}

test('a create is refused if its namespace begins to terminate before the write', async () => {
  const created = createWhile((client) => client.delete(resources.namespaces, { name: 'team' }));
  await expect(created).rejects.toThrow('because it is being terminated');
});

test('a create succeeds if its namespace is only relabeled before the write', async () => {
  const labels = { changed: 'yes' };
  const created = createWhile((client) =>
    client.patch(resources.namespaces, { name: 'team' }, 'merge', { metadata: { labels } }),
  );
  await expect(created).resolves.toMatchObject({ metadata: { name: 'a' } });
});
