import { expect, it, onTestFinished } from 'vitest';
import { definitionOf, specOf } from '../../api/custom-resources/testing.ts';
import type { CustomResourceDefinition } from '../../api/generated/types/apiextensions-v1.ts';
import type { KubernetesObject, TypedObject } from '../../api/types.ts';
import { createTestApi } from '../../apiserver/testing/test-api.ts';
import { EventRecorder } from '../../client/events.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { customResourceDefinitions } from '../shared/custom-resources.ts';
import { harness } from '../testing/harness.ts';
import { customResourceDefinitionController } from './controller.ts';
import { cleanupFinalizer } from './plan.ts';

const things = { group: 'example.com', version: 'v1', resource: 'things' };
const key = { name: 'things.example.com' };

it('finishes deleting a definition that has a custom resource but serves no version', async () => {
  const { client } = await createTestApi();
  const stop = new AbortController();
  const informers = new InformerSet({ client, signal: stop.signal, logger: silentLogger });
  const recorderFor = () => new EventRecorder({ client, component: 'test', logger: silentLogger, clock: systemClock });
  const context = { client, informers, signal: stop.signal, logger: silentLogger, clock: systemClock, recorderFor };
  void customResourceDefinitionController(context as never).run();
  type Definition = CustomResourceDefinition & TypedObject;
  const definition = definitionOf(specOf({}));
  await client.create(customResourceDefinitions, definition as never);
  const object = { apiVersion: 'example.com/v1', kind: 'Thing', metadata: { namespace: 'default', name: 'a' } };
  await expect.poll(() => client.create<KubernetesObject>(things, object).catch(() => undefined)).toBeDefined();
  const stored = await client.get<Definition>(customResourceDefinitions, key);
  const versions = stored.spec.versions.map((version) => ({ ...version, served: false }));
  await client.update(customResourceDefinitions, { ...stored, spec: { ...stored.spec, versions } });
  await client.delete(customResourceDefinitions, key);
  await expect.poll(() => client.get(customResourceDefinitions, key).catch(({ reason }) => reason)).toBe('NotFound');
  stop.abort();
});

it('reports a lower bound when more objects remain than fit in one page', async () => {
  const { client, context, stop } = harness();
  onTestFinished(stop);
  const { metadata, spec } = definitionOf(specOf({}));
  const deleted = { ...metadata, deletionTimestamp: '2026-01-01T00:00:00Z', finalizers: [cleanupFinalizer] };
  const status = { acceptedNames: spec.names, conditions: [{ type: 'Established', status: 'True' }] };
  client.seed(customResourceDefinitions, { metadata: deleted, spec, status } as TypedObject);
  for (let index = 0; index < 501; index++)
    client.seed(things, { metadata: { namespace: 'default', name: `t${index}`, finalizers: ['example.com/hold'] } });
  void customResourceDefinitionController(context).run();
  const stored = () => client.find<CustomResourceDefinition & TypedObject>(customResourceDefinitions, key);
  const message = () => stored()?.status?.conditions?.find(({ type }) => type === 'Terminating')?.message;
  await expect.poll(message, { timeout: 60_000 }).toMatch(/: at least \d+ left$/);
});
