/** Tests owner references that name an API version other than the watched one, against the real API server. */
import { expect, it, onTestFinished } from 'vitest';
import { createKindRegistry } from '../../api/registry.ts';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { configMap, createTestApi } from '../../apiserver/testing/test-api.ts';
import { gone } from '../runtime/gone.ts';
import { builtInResources } from '../shared/built-in-resources.ts';
import { contextFor } from '../testing/harness.ts';
import { GarbageCollector } from './controller.ts';

const autoscalers = { group: 'autoscaling', version: 'v2', resource: 'horizontalpodautoscalers' };

it('resolves a reference in a served version other than the watched one, and keeps a dependent that names an unserved version', async () => {
  const { client } = await createTestApi();
  const key = { namespace: 'default', name: 'web' };
  const owner = await client.create<KubernetesObject>(autoscalers, {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: key,
    spec: { maxReplicas: 2, scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' } },
  });
  const create = (name: string, apiVersion: string, uid: string, kind = 'HorizontalPodAutoscaler') => {
    const object = configMap(name);
    const ownerReferences = [{ apiVersion, kind, name: 'web', uid, blockOwnerDeletion: true }];
    return client.create(resources.configMaps, { ...object, metadata: { ...object.metadata, ownerReferences } });
  };
  await create('a-unserved', 'autoscaling/v9', 'unknown');
  await create('b-owned', 'autoscaling/v1', owner.metadata!.uid!);
  await create('c-orphan', 'autoscaling/v1', 'gone');
  await create('d-policy', 'admissionregistration.k8s.io/v1', 'gone-too', 'MutatingAdmissionPolicy');
  const { context, stop } = contextFor(client);
  onTestFinished(stop);
  void new GarbageCollector(context, builtInResources(createKindRegistry().definitions)).run();
  const left = async () => (await client.list(resources.configMaps)).items.map(({ metadata }) => metadata?.name);

  await expect.poll(left, { timeout: 20_000 }).toEqual(['a-unserved', 'b-owned']);
  await client.delete(autoscalers, key, { propagationPolicy: 'Foreground' });
  await expect.poll(() => gone(client.get(autoscalers, key)), { timeout: 20_000 }).toBeUndefined();
  expect(await left()).toEqual(['a-unserved']);
});
