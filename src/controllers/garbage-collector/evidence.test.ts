/** Tests the collector with stale or failing caches and with misleading owner references. */
import { describe, expect, it } from 'vitest';
import { ApiError } from '../../api/status.ts';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { keyAt, poll, referenceTo, setUp, things } from '../testing/collector.ts';

const { configMaps, secrets } = resources;

describe('a reference with the UID of a live owner', () => {
  it.each([
    ['namespace', 'other/copy', {}],
    ['name', 'default/copy', { name: 'misspelled' }],
    ['kind', 'default/copy', { kind: 'Secret' }],
  ])('and a wrong %s deletes only the object with that reference', async (_, path, change) => {
    const t = await setUp(true);
    const owner = referenceTo(await t.create(configMaps, 'default/owner'));
    t.start();
    await t.create(secrets, path, { ...owner, ...change });
    await poll(() => t.read(secrets, path)).toBeUndefined();
    await t.create(configMaps, 'default/dependent', owner);
    await t.collectsGarbage();
    expect(await t.read(configMaps, 'default/dependent')).toBeDefined();
  });

  it('on a cluster-scoped object is reported, deletes nothing and blocks nothing', async () => {
    const t = await setUp(true);
    const owner = referenceTo(await t.create(configMaps, 'default/owner'));
    t.start();
    await t.create(resources.nodes, 'n1', owner);
    await poll(t.warnings).toContain('OwnerRefInvalidNamespace');
    await t.client.delete(configMaps, keyAt('default/owner'), { propagationPolicy: 'Foreground' });
    await poll(() => t.read(configMaps, 'default/owner')).toBeUndefined();
    await t.collectsGarbage();
    expect(await t.read(resources.nodes, 'n1')).toBeDefined();
  });
});

describe.each([
  ['in a master', true],
  ['against a remote API server', false],
])('an orphaning deletion %s', (_, isInMaster) => {
  const orphan = { propagationPolicy: 'Orphan' } as const;
  const ownersOf = (object: KubernetesObject | undefined) => object && (object.metadata?.ownerReferences ?? []);

  it.each([
    ['custom resources that a new leader has not listed yet', things, false],
    ['dependents that a late watch has not delivered yet', secrets, true],
  ])('keeps %s', async (_, resource, isRunning) => {
    const t = await setUp(isInMaster);
    const owner = referenceTo(await t.create(configMaps, 'default/owner'));
    if (isRunning) {
      t.start();
      await t.collectsGarbage();
    }
    const late = Promise.withResolvers<void>();
    t.faults.gate = (asked, { namespace }) =>
      asked.resource === resource.resource && !namespace ? late.promise : undefined;
    await t.create(resource, 'default/kept', owner);
    await t.client.delete(configMaps, keyAt('default/owner'), orphan);
    if (!isRunning) t.start();
    await t.collectsGarbage();
    late.resolve();
    await poll(() => t.read(configMaps, 'default/owner')).toBeUndefined();
    await t.collectsGarbage();
    expect(ownersOf(await t.read(resource, 'default/kept'))).toEqual([]);
  });

  it('waits and records an event while a custom resource cannot be read, and collects other garbage meanwhile', async () => {
    const t = await setUp(isInMaster);
    t.faults.gate = ({ resource }, { namespace }) =>
      resource === 'things' && namespace !== 'other'
        ? Promise.reject(new ApiError('InternalError', 'conversion webhook failed'))
        : undefined;
    await t.create(things, 'default/kept', referenceTo(await t.create(configMaps, 'default/owner')));
    await t.create(configMaps, 'other/owner');
    t.start();
    for (const path of ['default/owner', 'other/owner']) await t.client.delete(configMaps, keyAt(path), orphan);
    await poll(t.warnings).toMatch(/DeletionWaiting: .*things\.example\.com.*conversion webhook failed/);
    await poll(() => t.read(configMaps, 'other/owner')).toBeUndefined();
    await t.collectsGarbage();
    expect(await t.read(configMaps, 'default/owner')).toBeDefined();
    t.faults.gate = undefined;
    await poll(() => t.read(configMaps, 'default/owner')).toBeUndefined();
    expect(ownersOf(await t.read(things, 'default/kept'))).toEqual([]);
  });
});

it('collects other kinds while a built-in kind cannot be listed', async () => {
  const t = await setUp(true);
  t.faults.gate = ({ resource }) =>
    resource === 'secrets' ? Promise.reject(new ApiError('InternalError', 'cannot decrypt')) : undefined;
  await t.create(configMaps, 'default/dependent', referenceTo(await t.create(secrets, 'default/owner')));
  t.start();
  await t.collectsGarbage();
  expect(await t.read(configMaps, 'default/dependent')).toBeDefined();
});

it('finishes a foreground deletion without list requests when it runs in a master with working caches', async () => {
  const t = await setUp(true);
  await t.create(secrets, 'default/dependent', referenceTo(await t.create(configMaps, 'default/owner')));
  t.start();
  const listed: string[] = [];
  t.faults.gate = ({ resource }, { namespace }) => void (namespace && listed.push(resource));
  await t.client.delete(configMaps, keyAt('default/owner'), { propagationPolicy: 'Foreground' });
  await poll(() => t.read(configMaps, 'default/owner')).toBeUndefined();
  expect(listed).toEqual([]);
});

it('keeps collecting garbage when the deletions that wait for a hanging cache outnumber its workers', async () => {
  const t = await setUp(true);
  const late = Promise.withResolvers<void>();
  t.faults.gate = ({ resource }) => (resource === 'things' ? late.promise : undefined);
  for (let index = 0; index < 40; index++) await t.create(secrets, `default/owner-${index}`);
  t.start();
  await t.client.deleteCollection(secrets, { namespace: 'default', propagationPolicy: 'Foreground' });
  await t.collectsGarbage();
  await t.collectsGarbage();
  late.resolve();
  await poll(async () => (await t.client.list(secrets)).items).toEqual([]);
});
