/** Runs the garbage collector against the real API server, with lists and watches that a test can delay or break. */
import { expect, onTestFinished } from 'vitest';
import { definitionOf, specOf } from '../../api/custom-resources/testing.ts';
import type { Event } from '../../api/generated/types/core-v1.ts';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import { createKindRegistry } from '../../api/registry.ts';
import { type GroupVersionResource, type KubernetesObject, resources } from '../../api/types.ts';
import { createTestApi, namespace } from '../../apiserver/testing/test-api.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { customResourceDefinitionController } from '../custom-resource-definitions/controller.ts';
import { GarbageCollector } from '../garbage-collector/controller.ts';
import { gone } from '../runtime/gone.ts';
import { builtInResources } from '../shared/built-in-resources.ts';
import { CustomResources, customResourceDefinitions } from '../shared/custom-resources.ts';
import { type Faults, gatedClient } from './gated-client.ts';
import { contextFor } from './harness.ts';

export const things = { group: 'example.com', version: 'v1', resource: 'things' };
const { configMaps } = resources;
export const poll = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 20_000 });

export async function setUp(hasBookmarksOnDemand: boolean) {
  const { client } = await createTestApi();
  await client.create(resources.namespaces, namespace('other'));
  const faults: Faults = {};
  const gated = gatedClient(client, faults);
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
    /** Creates an object with a missing owner, and waits until the collector has deleted it. */
    async collectsGarbage(): Promise<void> {
      const name = `marker-${markers++}`;
      await create(configMaps, `default/${name}`, { apiVersion: 'v1', kind: 'ConfigMap', name: 'none', uid: name });
      await poll(() => read(configMaps, `default/${name}`)).toBeUndefined();
    },
    warnings: async () =>
      (await client.list<Event>(resources.events)).items.map(({ reason, message }) => `${reason}: ${message}`).join(),
  };
}

export function keyAt(path: string): { namespace: string | undefined; name: string } {
  const [name = '', namespace] = path.split('/').reverse();
  return { namespace, name };
}

export function referenceTo({ apiVersion, kind, metadata }: KubernetesObject): OwnerReference {
  return { apiVersion: apiVersion!, kind: kind!, name: metadata!.name!, uid: metadata!.uid!, blockOwnerDeletion: true };
}
