/** Tests that controllers do not finalize an object while the cache of the objects that depend on it is stale. */
import { expect, it, onTestFinished } from 'vitest';
import { definitionOf, specOf } from '../../api/custom-resources/testing.ts';
import { type GroupVersionResource, type KubernetesObject, resources } from '../../api/types.ts';
import { createTestApi, namespace } from '../../apiserver/testing/test-api.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { customResourceDefinitionController } from '../custom-resource-definitions/controller.ts';
import { namespaceController } from '../namespace/controller.ts';
import { CustomResources, customResourceDefinitions } from '../shared/custom-resources.ts';
import { storageProtectionController } from '../storage-protection/controller.ts';
import { type Faults, gatedClient } from '../testing/gated-client.ts';
import { contextFor } from '../testing/harness.ts';
import { gone } from './gone.ts';

const poll = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 20_000 });

async function setUp() {
  const { client } = await createTestApi();
  const faults: Faults = {};
  const direct = contextFor(client);
  onTestFinished(direct.stop);
  const informers = new InformerSet({
    ...direct.context,
    client: gatedClient(client, faults),
    hasBookmarksOnDemand: true,
  });
  return {
    client,
    direct: direct.context,
    context: { ...direct.context, informers },
    /** Delays the watch events of a synced cache while `act` runs, and until the controllers have had time to react. */
    async whileLate(resource: GroupVersionResource, act: () => Promise<unknown>): Promise<void> {
      await informers.of(resource).synced;
      const late = Promise.withResolvers<void>();
      faults.gate = (asked) => (asked.resource === resource.resource ? late.promise : undefined);
      await act();
      for (let turn = 0; turn < 100; turn++) await new Promise((resolve) => setImmediate(resolve));
      late.resolve();
    },
  };
}

it('namespace deletion includes the custom resources of a definition that is not cached yet', async () => {
  const { client, context, direct, whileLate } = await setUp();
  const things = { group: 'example.com', version: 'v1', resource: 'things' };
  void customResourceDefinitionController(direct).run();
  void namespaceController(context, { contents: [], watched: [], custom: new CustomResources(context) }).run();
  await client.create(resources.namespaces, namespace('team'));
  await whileLate(customResourceDefinitions, async () => {
    await client.create(customResourceDefinitions, definitionOf(specOf({})) as never);
    const thing = { apiVersion: 'example.com/v1', kind: 'Thing', metadata: { namespace: 'team', name: 'a' } };
    await poll(() => client.create(things, thing).catch(() => undefined)).toBeDefined();
    await client.delete(resources.namespaces, { name: 'team' });
  });
  await poll(() => gone(client.get(resources.namespaces, { name: 'team' }))).toBeUndefined();
  expect((await client.list(things)).items).toEqual([]);
});

it('keeps a deleted VolumeAttributesClass that is used by a claim that is not cached yet', async () => {
  const { client, context, whileLate } = await setUp();
  const classes = { group: 'storage.k8s.io', version: 'v1', resource: 'volumeattributesclasses' };
  const claims = resources.persistentVolumeClaims;
  const claim = { namespace: 'default', name: 'data' };
  void storageProtectionController(context).run();
  const metadata = { name: 'fast', finalizers: ['kubernetes.io/vac-protection'] };
  await client.create<KubernetesObject>(classes, { metadata, driverName: 'example.com', parameters: { iops: '1' } });
  await whileLate(claims, async () => {
    const size = { requests: { storage: '1Gi' } };
    const spec = { accessModes: ['ReadWriteOnce'], resources: size, volumeAttributesClassName: 'fast' };
    await client.create<KubernetesObject>(claims, { metadata: claim, spec });
    await client.delete(classes, { name: 'fast' });
  });
  expect(await gone(client.get(classes, { name: 'fast' }))).toBeDefined();
  await client.delete(claims, claim);
  await poll(() => gone(client.get(classes, { name: 'fast' }))).toBeUndefined();
});
