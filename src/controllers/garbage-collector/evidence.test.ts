/** The collector against the real API server, with caches that are late or broken and references that mislead. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { definitionOf, specOf } from '../../api/custom-resources/testing.ts';
import type { Event } from '../../api/generated/types/core-v1.ts';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import { createKindRegistry } from '../../api/registry.ts';
import { ApiError } from '../../api/status.ts';
import { type GroupVersionResource, type KubernetesObject, resources } from '../../api/types.ts';
import { createTestApi, namespace } from '../../apiserver/testing/test-api.ts';
import { InformerSet } from '../../client/informer-set.ts';
import type { ApiClient, ListOptions } from '../../client/types.ts';
import { customResourceDefinitionController } from '../custom-resource-definitions/controller.ts';
import { gone } from '../runtime/gone.ts';
import { builtInResources } from '../shared/built-in-resources.ts';
import { CustomResources, customResourceDefinitions } from '../shared/custom-resources.ts';
import { contextFor } from '../testing/harness.ts';
import { GarbageCollector } from './controller.ts';

const things = { group: 'example.com', version: 'v1', resource: 'things' };
const { configMaps, secrets } = resources;
const poll = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 20_000 });

/** Runs before each list of the collector, and before each event that it gets. */
type Gate = (resource: GroupVersionResource, options: ListOptions) => Promise<void> | undefined;

async function setUp(hasBookmarksOnDemand: boolean) {
  const { client } = await createTestApi();
  await client.create(resources.namespaces, namespace('other'));
  const faults: { gate?: Gate | undefined } = {};
  const overrides: Partial<ApiClient> = {
    async list(resource, options = {}) {
      await faults.gate?.(resource, options);
      return client.list(resource, options);
    },
    async *watch(resource, options) {
      for await (const event of client.watch<never>(resource, options)) {
        await faults.gate?.(resource, options);
        yield event;
      }
    },
  };
  const gated = new Proxy(client, {
    get: (target, verb: keyof ApiClient) => overrides[verb] ?? target[verb]?.bind(target),
  });
  const direct = contextFor(client);
  onTestFinished(direct.stop);
  void customResourceDefinitionController(direct.context).run();
  await client.create(customResourceDefinitions, definitionOf(specOf({})) as never);
  await poll(() => client.list(things).catch(() => undefined)).toBeDefined();

  const create = (resource: GroupVersionResource, path: string, ...ownerReferences: OwnerReference[]) =>
    client.create<KubernetesObject>(resource, {
      ...(resource === things && { apiVersion: 'example.com/v1', kind: 'Thing' }),
      metadata: { ...keyAt(path), ownerReferences },
    });
  const read = (resource: GroupVersionResource, path: string) =>
    gone(client.get<KubernetesObject>(resource, keyAt(path)));
  let markers = 0;
  return {
    client,
    faults,
    create,
    read,
    start(): void {
      const informers = new InformerSet({ ...direct.context, client: gated, hasBookmarksOnDemand });
      const context = { ...direct.context, client: gated, informers };
      const watched = builtInResources(createKindRegistry().definitions);
      void new GarbageCollector(context, watched, new CustomResources(context)).run();
    },
    /** Waits until the collector has collected a new piece of garbage. */
    async collectsGarbage(): Promise<void> {
      const name = `marker-${markers++}`;
      await create(configMaps, `default/${name}`, { apiVersion: 'v1', kind: 'ConfigMap', name: 'none', uid: name });
      await poll(() => read(configMaps, `default/${name}`)).toBeUndefined();
    },
    warnings: async () =>
      (await client.list<Event>(resources.events)).items.map(({ reason, message }) => `${reason}: ${message}`).join(),
  };
}

function keyAt(path: string): { namespace: string | undefined; name: string } {
  const [name = '', namespace] = path.split('/').reverse();
  return { namespace, name };
}

function referenceTo({ apiVersion, kind, metadata }: KubernetesObject): OwnerReference {
  return { apiVersion: apiVersion!, kind: kind!, name: metadata!.name!, uid: metadata!.uid!, blockOwnerDeletion: true };
}

describe('a reference with the UID of a live owner', () => {
  it.each([
    ['namespace', 'other/copy', {}],
    ['name', 'default/copy', { name: 'misspelled' }],
    ['kind', 'default/copy', { kind: 'Secret' }],
  ])('and a wrong %s costs only the object that has it', async (_, path, change) => {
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

  it('waits with an event where a custom resource cannot be read, while other collection goes on', async () => {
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

it('lists nothing to finish a deletion in a master whose caches work', async () => {
  const t = await setUp(true);
  await t.create(secrets, 'default/dependent', referenceTo(await t.create(configMaps, 'default/owner')));
  t.start();
  const listed: string[] = [];
  t.faults.gate = ({ resource }, { namespace }) => void (namespace && listed.push(resource));
  await t.client.delete(configMaps, keyAt('default/owner'), { propagationPolicy: 'Foreground' });
  await poll(() => t.read(configMaps, 'default/owner')).toBeUndefined();
  expect(listed).toEqual([]);
});
