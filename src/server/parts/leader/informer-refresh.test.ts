import { expect, onTestFinished, test, vi } from 'vitest';
import { resources } from '../../../api/types.ts';
import { createTestApi } from '../../../apiserver/testing/test-api.ts';
import { Informer } from '../../../client/informer.ts';
import { silentLogger as logger } from '../../../lib/logger.ts';

test('a refresh brings the writes that a stuck watch has not delivered, without listing the objects again', async () => {
  const { client } = await createTestApi();
  const ending = new AbortController();
  onTestFinished(() => ending.abort());
  const create = (name: string) =>
    client.create(resources.configMaps, {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { namespace: 'default', name },
    });
  await create('before');
  vi.spyOn(client, 'watch').mockImplementationOnce(async function* (_, { signal }) {
    await new Promise((resolve) => signal!.addEventListener('abort', resolve));
    yield* [];
  });
  const informer = new Informer({ client, resource: resources.configMaps, logger, hasBookmarksOnDemand: true });
  void informer.run(ending.signal);
  await informer.synced;
  await create('missed');
  // The newest revision is of another kind, so only a bookmark can show that the watch has reached it.
  await client.create(resources.namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'other' } });
  expect(informer.get('default/missed')).toBeUndefined();
  const list = vi.spyOn(client, 'list');
  informer.refresh();
  expect(await informer.synced).toBe(true);
  expect(informer.get('default/missed')).toBeDefined();
  expect(list.mock.calls.map(([, options]) => options?.limit)).toEqual([1]);
  await create('after');
  await expect.poll(() => informer.get('default/after')).toBeDefined();
});
