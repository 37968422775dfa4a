import { expect, onTestFinished, test, vi } from 'vitest';
import { withoutManagedFields } from '../../../api/meta/without-managed-fields.ts';
import { resources } from '../../../api/types.ts';
import { createTestApi } from '../../../apiserver/testing/test-api.ts';
import { maxQueuedEvents } from '../../../apiserver/verbs/watch.ts';
import { Informer } from '../../../client/informer.ts';
import { silentLogger as logger } from '../../../lib/logger.ts';

test('a refresh delivers the writes that a stuck watch has missed, without relisting the objects', async () => {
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

test('an informer that is far behind keeps its watch, and shares decoded objects with an up-to-date informer', async () => {
  const { client } = await createTestApi();
  const ending = new AbortController();
  onTestFinished(() => ending.abort());
  const options = { client, resource: resources.configMaps, logger, keep: withoutManagedFields };
  const quick = new Informer(options);
  const released = Promise.withResolvers<void>();
  let watches = 0;
  async function* watch(...args: Parameters<typeof client.watch>) {
    watches++;
    for await (const event of client.watch(...args)) yield await released.promise.then(() => event);
  }
  const slow = new Informer({ ...options, client: { list: client.list.bind(client), watch } as never });
  for (const informer of [quick, slow]) void informer.run(ending.signal);
  await Promise.all([quick.synced, slow.synced]);
  const count = maxQueuedEvents + 2_000;
  const metadata = { namespace: 'default', generateName: 'many-' };
  await client.createCopies(resources.configMaps, { apiVersion: 'v1', kind: 'ConfigMap', metadata }, count);
  await expect.poll(() => quick.size, { timeout: 30_000 }).toBe(count);
  released.resolve();
  await expect.poll(() => slow.size, { timeout: 30_000 }).toBe(count);
  expect(watches).toBe(1);
  expect(slow.list()[0]).toBe(quick.list()[0]);
}, 60_000);
