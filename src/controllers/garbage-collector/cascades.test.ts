/** Tests cascading deletions across several owners, scopes and custom resources. */
import { expect, it } from 'vitest';
import { definitionOf, specOf } from '../../api/custom-resources/testing.ts';
import { resources } from '../../api/types.ts';
import { customResourceDefinitions } from '../shared/custom-resources.ts';
import { keyAt, poll, referenceTo, setUp, things } from '../testing/collector.ts';

const { configMaps, secrets, nodes } = resources;
const foreground = { propagationPolicy: 'Foreground' } as const;
const hold = { metadata: { finalizers: ['example.com/hold'] } };

async function started() {
  const t = await setUp(true);
  t.start();
  return t;
}

it('deletes namespaced dependents of a cluster-scoped owner, and only when it is gone', async () => {
  const t = await started();
  await t.create(secrets, 'other/dependent', referenceTo(await t.create(nodes, 'n1')));
  await t.collectsGarbage();
  expect(await t.read(secrets, 'other/dependent')).toBeDefined();
  await t.client.delete(nodes, keyAt('n1'), foreground);
  await poll(() => t.read(nodes, 'n1')).toBeUndefined();
  expect(await t.read(secrets, 'other/dependent')).toBeUndefined();
});

it('keeps a dependent that has a second owner, and finishes the foreground deletion of the first owner', async () => {
  const t = await started();
  const leaving = referenceTo(await t.create(configMaps, 'default/leaving'));
  const staying = referenceTo(await t.create(things, 'default/staying'));
  await t.create(secrets, 'default/shared', leaving, staying);
  await t.client.delete(configMaps, keyAt('default/leaving'), foreground);
  await poll(() => t.read(configMaps, 'default/leaving')).toBeUndefined();
  expect((await t.read(secrets, 'default/shared'))?.metadata?.ownerReferences).toEqual([staying]);
});

it.each([true, false])(
  'a foreground deletion waits for a dependent with a finalizer only if it blocks (blockOwnerDeletion: %s)',
  async (blocks) => {
    const t = await started();
    const owner = { ...referenceTo(await t.create(things, 'default/owner')), blockOwnerDeletion: blocks };
    await t.create(secrets, 'default/held', owner);
    await t.client.patch(secrets, keyAt('default/held'), 'merge', hold);
    await t.client.delete(things, keyAt('default/owner'), foreground);
    await poll(async () => (await t.read(secrets, 'default/held'))?.metadata?.deletionTimestamp).toBeDefined();
    if (blocks) {
      await t.collectsGarbage();
      expect(await t.read(things, 'default/owner')).toBeDefined();
      await t.client.patch(secrets, keyAt('default/held'), 'merge', { metadata: { finalizers: null } });
    }
    await poll(() => t.read(things, 'default/owner')).toBeUndefined();
  },
);

it('removes the foregroundDeletion finalizer again when the same object is deleted a second time', async () => {
  const t = await started();
  await t.create(configMaps, 'default/owner');
  await t.client.patch(configMaps, keyAt('default/owner'), 'merge', hold);
  for (let round = 0; round < 2; round++) {
    await t.client.delete(configMaps, keyAt('default/owner'), foreground);
    await poll(() => t.read(configMaps, 'default/owner')).toMatchObject(hold);
  }
});

it('finishes the foreground deletion of two objects that own each other', async () => {
  const t = await started();
  const second = await t.create(secrets, 'default/b', referenceTo(await t.create(configMaps, 'default/a')));
  await t.client.patch(configMaps, keyAt('default/a'), 'merge', {
    metadata: { ownerReferences: [referenceTo(second)] },
  });
  await t.client.delete(configMaps, keyAt('default/a'), foreground);
  await poll(() => t.read(configMaps, 'default/a')).toBeUndefined();
  await poll(() => t.read(secrets, 'default/b')).toBeUndefined();
});

it('deletes the dependents of custom resources whose definition is deleted', async () => {
  const t = await started();
  await t.create(secrets, 'default/dependent', referenceTo(await t.create(things, 'default/owner')));
  await t.collectsGarbage();
  await t.client.delete(customResourceDefinitions, { name: 'things.example.com' });
  await poll(() => t.read(secrets, 'default/dependent')).toBeUndefined();
});

it("deletes a dependent with a missing owner only after the owner's kind is installed", async () => {
  const t = await started();
  await t.client.delete(customResourceDefinitions, { name: 'things.example.com' });
  await poll(() => t.read(customResourceDefinitions, 'things.example.com')).toBeUndefined();
  await t.create(secrets, 'default/dependent', { apiVersion: 'example.com/v1', kind: 'Thing', name: 'x', uid: 'x' });
  await t.collectsGarbage();
  expect(await t.read(secrets, 'default/dependent')).toBeDefined();
  await t.client.create(customResourceDefinitions, definitionOf(specOf({})) as never);
  await poll(() => t.read(secrets, 'default/dependent')).toBeUndefined();
});

it("deletes the dependent of an owner that was deleted before the cache of the owner's kind synced", async () => {
  const t = await setUp(true);
  const late = Promise.withResolvers<void>();
  t.faults.gate = ({ resource }) => (resource === 'things' ? late.promise : undefined);
  await t.create(secrets, 'default/dependent', referenceTo(await t.create(things, 'default/owner')));
  t.start();
  await t.collectsGarbage();
  await t.client.delete(things, keyAt('default/owner'));
  late.resolve();
  await poll(() => t.read(secrets, 'default/dependent')).toBeUndefined();
});
