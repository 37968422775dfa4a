import { expect, it } from 'vitest';
import { resources, type TypedObject } from '../../api/types.ts';
import type { ObjectVersion } from '../../client/types.ts';
import { createLocalClient } from '../local-client.ts';
import { createTestApi } from '../testing/test-api.ts';
import type { Attributes } from '../types.ts';

async function start(options?: Parameters<typeof createTestApi>[0]) {
  const { api, client } = await createTestApi(options);
  const create = async (name: string) => {
    const event = { apiVersion: 'v1', kind: 'Event', metadata: { namespace: 'default', name }, involvedObject: {} };
    const { metadata } = await client.create<TypedObject>(resources.events, event);
    return metadata as ObjectVersion;
  };
  const names = async () => (await client.list(resources.events)).items.map(({ metadata }) => metadata?.name);
  return { api, client, create, names };
}

it('removes unchanged Events, keeps one that happened again, and ignores one that is gone', async () => {
  const { client, create, names } = await start();
  const versions = [await create('over'), await create('repeated'), await create('gone')] as const;
  await create('unnamed');
  await client.patch(resources.events, versions[1], 'merge', { count: 2 });
  await client.delete(resources.events, versions[2]);
  await client.expireEvents!(versions);
  expect(await names()).toEqual(['repeated', 'unnamed']);
});

it('rejects a user who is not authorized, and keeps the Event', async () => {
  const authorizer = { authorize: ({ user }: Attributes) => ({ allowed: user.name !== 'eve', reason: '' }) };
  const { api, create, names } = await start({ authorizer });
  const eve = createLocalClient(api, { user: { name: 'eve', groups: [] } });
  await expect(eve.expireEvents!([await create('over')])).rejects.toMatchObject({ reason: 'Forbidden' });
  expect(await names()).toEqual(['over']);
});
