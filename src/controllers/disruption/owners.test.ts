/** Tests budgets that select pods of different kinds of controllers, against the real API server. */
import { expect, it, onTestFinished } from 'vitest';
import { definitionOf, specOf } from '../../api/custom-resources/testing.ts';
import type { Event } from '../../api/generated/types/core-v1.ts';
import type { PodDisruptionBudget } from '../../api/generated/types/policy-v1.ts';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { createTestApi, pod } from '../../apiserver/testing/test-api.ts';
import { customResourceDefinitionController } from '../custom-resource-definitions/controller.ts';
import { CustomResources, customResourceDefinitions } from '../shared/custom-resources.ts';
import { controllerReference } from '../shared/owners.ts';
import { contextFor } from '../testing/harness.ts';
import { replicaSetOf } from '../testing/objects.ts';
import { disruptionController } from './controller.ts';

const things = { group: 'example.com', version: 'v1', resource: 'things' };
const key = { namespace: 'default', name: 'web' };
const labels = { app: 'web' };
const poll = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 20_000 });

async function setUp() {
  const { client } = await createTestApi();
  const { context, stop } = contextFor(client);
  onTestFinished(stop);
  void customResourceDefinitionController(context).run();
  void disruptionController(context, new CustomResources(context)).run();
  const status = async () => (await client.get<PodDisruptionBudget>(resources.podDisruptionBudgets, key)).status;
  return {
    client,
    status,
    async addThing(hasScale: boolean): Promise<KubernetesObject> {
      const scale = { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' };
      const version = hasScale ? { subresources: { scale } } : {};
      const definition = definitionOf(specOf({ replicas: { type: 'integer' } }), version);
      await client.create(customResourceDefinitions, definition as never);
      await poll(() => client.list(things).catch(() => undefined)).toBeDefined();
      const thing = { apiVersion: 'example.com/v1', kind: 'Thing', metadata: key, spec: { replicas: 3 } };
      return client.create<KubernetesObject>(things, thing);
    },
    /** Creates three ready pods of `owner`, and a budget with maxUnavailable 1. */
    async protect(owner: KubernetesObject | undefined): Promise<void> {
      const ownerReferences = owner ? [controllerReference(owner, owner.apiVersion!, owner.kind!)] : [];
      for (const name of ['a', 'b', 'c']) {
        await client.create(resources.pods, { ...pod(name), metadata: { ...key, name, labels, ownerReferences } });
        const status = { conditions: [{ type: 'Ready', status: 'True' }] };
        await client.patch(resources.pods, { ...key, name }, 'merge', { status }, 'status');
      }
      const spec = { maxUnavailable: 1, selector: { matchLabels: labels } };
      await client.create<KubernetesObject>(resources.podDisruptionBudgets, { metadata: key, spec });
    },
  };
}

it('reads the expected pods from the scale of a custom controller', async () => {
  const t = await setUp();
  await t.protect(await t.addThing(true));
  await poll(t.status).toMatchObject({ expectedPods: 3, desiredHealthy: 2, disruptionsAllowed: 1 });
});

it('allows no disruptions for a custom controller without a scale subresource, and reports why', async () => {
  const t = await setUp();
  await t.protect(await t.addThing(false));
  await poll(t.status).toMatchObject({
    disruptionsAllowed: 0,
    conditions: [{ reason: 'SyncFailed', message: expect.stringContaining('has no scale') }],
  });
});

it('updates the budget when a ReplicaSet is scaled up but gets no new pods', async () => {
  const t = await setUp();
  await t.protect(await t.client.create(resources.replicaSets, { ...replicaSetOf('web', 3), metadata: key } as never));
  await poll(t.status).toMatchObject({ disruptionsAllowed: 1 });
  await t.client.patch(resources.replicaSets, key, 'merge', { spec: { replicas: 5 } });
  await poll(t.status).toMatchObject({ expectedPods: 5, disruptionsAllowed: 0 });
});

it('warns of pods without a controller, which maxUnavailable cannot count', async () => {
  const t = await setUp();
  await t.protect(undefined);
  const reasons = async () => (await t.client.list<Event>(resources.events)).items.map(({ reason }) => reason);
  await poll(reasons).toContain('UnmanagedPods');
  expect(await t.status()).toMatchObject({ expectedPods: 0, disruptionsAllowed: 0 });
});
