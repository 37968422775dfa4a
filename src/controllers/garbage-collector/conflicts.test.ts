/** Tests owner references that contradict each other, and the ways in which a deletion selects its policy. */
import { describe, expect, it } from 'vitest';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { keyAt, poll, referenceTo, setUp, things } from '../testing/collector.ts';

const { configMaps, secrets, nodes } = resources;
const foreground = { propagationPolicy: 'Foreground' } as const;
const hold = { metadata: { finalizers: ['example.com/hold'] } };

describe.each([
  ['another namespace', secrets, 'other/wrong', {}, false],
  ['another kind', secrets, 'default/wrong', { apiVersion: 'v1', kind: 'Pod' }, false],
  ['a group that is not served', secrets, 'default/wrong', { apiVersion: 'retired.example.com/v1' }, true],
  ['no namespace', nodes, 'wrong', {}, true],
])("a reference to an owner's UID with %s", (_, resource, path, change, isKept) => {
  it.each(['cached', 'not cached yet', 'gone'])(
    'does not affect a valid dependent of an owner that is %s',
    async (state) => {
      const t = await setUp(true);
      const owner = referenceTo(await t.create(things, 'default/owner'));
      const late = Promise.withResolvers<void>();
      if (state === 'gone') await t.client.delete(things, keyAt('default/owner'));
      if (state === 'not cached yet')
        t.faults.gate = (asked) => (asked.resource === 'things' ? late.promise : undefined);
      await t.create(resource, path, { ...owner, ...change });
      t.start();
      await t.collectsGarbage();
      if (!isKept) await poll(() => t.read(resource, path)).toBeUndefined();
      await t.create(secrets, 'default/valid', owner);
      await t.collectsGarbage();
      late.resolve();
      if (state !== 'gone') {
        await t.collectsGarbage();
        expect(await t.read(secrets, 'default/valid')).toBeDefined();
        await t.client.delete(things, keyAt('default/owner'));
      }
      await poll(() => t.read(secrets, 'default/valid')).toBeUndefined();
      await t.collectsGarbage();
      expect((await t.read(resource, path)) !== undefined).toBe(isKept);
    },
  );
});

it('records a warning for an object whose owner is in another namespace', async () => {
  const t = await setUp(true);
  const owner = referenceTo(await t.create(configMaps, 'default/owner'));
  t.start();
  await t.collectsGarbage();
  expect(await t.warnings()).toBe('');
  await t.create(secrets, 'other/copy', owner);
  await poll(t.warnings).toMatch(/^OwnerRefInvalidNamespace: .*ConfigMap "owner".*namespace "other"/);
});

it('keeps an object with many owners of unknown kinds, and removes only the reference to its absent owner', async () => {
  const t = await setUp(true);
  const reference = (apiVersion: string, kind: string): OwnerReference => ({ apiVersion, kind, name: 'x', uid: kind });
  const unknown = Array.from({ length: 40 }, (_, index) => reference('unknown.example.com/v1', `Kind${index}`));
  await t.create(secrets, 'default/dependent', ...unknown, reference('v1', 'Pod'));
  t.start();
  await poll(async () => (await t.read(secrets, 'default/dependent'))?.metadata?.ownerReferences).toEqual(unknown);
});

it.each([
  ['no policy', [], {}, true],
  ['the policy Background', [], { propagationPolicy: 'Background' }, false],
  ['the orphan finalizer and no policy', ['orphan'], {}, true],
  ['the orphan finalizer and the policy Background', ['orphan'], { propagationPolicy: 'Background' }, false],
  ['the foreground finalizer and no policy', ['foregroundDeletion'], {}, false],
  ['the foreground finalizer and the policy Orphan', ['foregroundDeletion'], { propagationPolicy: 'Orphan' }, true],
] as const)(
  'applies the right propagation policy to the dependent of a ReplicationController deleted with %s',
  async (_, finalizers, options, isKept) => {
    const t = await setUp(true);
    const controllers = { group: '', version: 'v1', resource: 'replicationcontrollers' };
    const template = { metadata: { labels: { app: 'a' } }, spec: { containers: [{ name: 'c', image: 'i' }] } };
    const metadata = { ...keyAt('default/owner'), finalizers: [...finalizers] };
    const owner = await t.client.create<KubernetesObject>(controllers, { metadata, spec: { template } });
    await t.create(secrets, 'default/dependent', referenceTo(owner));
    t.start();
    await t.client.delete(controllers, keyAt('default/owner'), options);
    await poll(() => t.read(controllers, 'default/owner')).toBeUndefined();
    await t.collectsGarbage();
    await poll(async () => (await t.read(secrets, 'default/dependent')) !== undefined).toBe(isKept);
  },
);

it('deletes the non-blocking dependents of a foreground deletion while another finalizer keeps the owner', async () => {
  const t = await setUp(true);
  const owner = { ...referenceTo(await t.create(configMaps, 'default/owner')), blockOwnerDeletion: false };
  await t.client.patch(configMaps, keyAt('default/owner'), 'merge', hold);
  await t.create(secrets, 'default/dependent', owner);
  await t.create(secrets, 'default/shared', owner, referenceTo(await t.create(configMaps, 'default/second')));
  t.start();
  await t.collectsGarbage();
  await t.client.delete(configMaps, keyAt('default/owner'), foreground);
  await poll(() => t.read(configMaps, 'default/owner')).toMatchObject(hold);
  expect(await t.read(secrets, 'default/dependent')).toBeUndefined();
  expect((await t.read(secrets, 'default/shared'))?.metadata?.ownerReferences).toMatchObject([{ name: 'second' }]);
});

it('finishes the foreground deletion of a cycle of three objects', async () => {
  const t = await setUp(true);
  let last = await t.create(secrets, 'default/a');
  for (const name of ['b', 'c']) last = await t.create(secrets, `default/${name}`, referenceTo(last));
  await t.client.patch(secrets, keyAt('default/a'), 'merge', { metadata: { ownerReferences: [referenceTo(last)] } });
  t.start();
  await t.client.delete(secrets, keyAt('default/a'), foreground);
  await poll(async () => (await t.client.list(secrets)).items).toEqual([]);
});
