/**
 * Tests on the real API server that a custom resource is scaled and that the status is written only when it changes.
 */
import { expect, it } from 'vitest';
import { definitionOf, specOf, versionOf } from '../../api/custom-resources/testing.ts';
import type { HorizontalPodAutoscaler } from '../../api/generated/types/autoscaling-v2.ts';
import type { KubernetesObject, TypedObject } from '../../api/types.ts';
import { createTestApi } from '../../apiserver/testing/test-api.ts';
import { InformerSet } from '../../client/informer-set.ts';
import type { ApiClient } from '../../client/types.ts';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { customResourceDefinitions } from '../shared/custom-resources.ts';
import { resourceOfKind } from '../shared/resource-of-kind.ts';
import { HorizontalPodAutoscalerController, horizontalPodAutoscalers } from './controller.ts';
import { autoscalerOf, cpu, nowMs, queue } from './testing.ts';

const things = { group: 'example.com', version: 'v1', resource: 'things', kind: 'Thing', namespaced: true };
const metadata = { name: 'a', namespace: 'default' };

async function serveThings(client: ApiClient): Promise<void> {
  const integer = { type: 'integer', minimum: 0 } as const;
  const schema = specOf({ count: integer });
  const status = { type: 'object', properties: { count: integer, selector: { type: 'string' } } } as const;
  const paths = {
    specReplicasPath: '.spec.count',
    statusReplicasPath: '.status.count',
    labelSelectorPath: '.status.selector',
  };
  const definition = definitionOf(schema);
  definition.spec.versions = [
    versionOf(
      'v1',
      { ...schema, properties: { ...schema.properties, status } },
      {
        storage: true,
        subresources: { status: {}, scale: paths },
      },
    ),
  ];
  const defined = await client.create<KubernetesObject>(customResourceDefinitions, definition as never);
  const conditions = [{ type: 'Established', status: 'True', reason: 'x', message: 'y' }];
  const established = { acceptedNames: definition.spec.names, conditions, storedVersions: ['v1'] };
  await client.update(customResourceDefinitions, { ...defined, status: established } as never, 'status');
}

it('scales a custom resource to zero and back, and writes the status only when it changes', async () => {
  const { client } = await createTestApi();
  await serveThings(client);
  const show = async (count: number) => {
    const thing = await client.get<KubernetesObject>(things, metadata);
    await client.update(things, { ...thing, status: { count, selector: 'app=a' } } as never, 'status');
  };
  const spec = { count: 2 };
  await client.create<KubernetesObject>(things, { apiVersion: 'example.com/v1', kind: 'Thing', metadata, spec });
  await show(2);
  const external = queue({ type: 'AverageValue', averageValue: '10' });
  const rules = { stabilizationWindowSeconds: 0, policies: [{ type: 'Percent', value: 100, periodSeconds: 15 }] };
  const autoscaler = autoscalerOf({
    scaleTargetRef: { apiVersion: 'example.com/v1', kind: 'Thing', name: 'a' },
    minReplicas: 0,
    metrics: [cpu(50), external],
    behavior: { scaleDown: rules },
  });
  await client.create<HorizontalPodAutoscaler>(horizontalPodAutoscalers, { ...autoscaler, metadata });

  const clock = new ManualClock(nowMs);
  const end = new AbortController();
  const { signal } = end;
  const written: TypedObject[] = [];
  const watched = new Proxy(client, {
    get: (target, verb: keyof ApiClient) =>
      verb !== 'update'
        ? target[verb]?.bind(target)
        : async (...args: Parameters<ApiClient['update']>) => {
            const object = await target.update(...args);
            written.push(object);
            return object;
          },
  });
  const informers = new InformerSet({ client, signal, logger: silentLogger });
  const followed = informers.of<HorizontalPodAutoscaler>(horizontalPodAutoscalers);
  await followed.synced;
  let value = '25';
  const paths: string[] = [];
  const metrics = {
    podMetrics: async () => [],
    async get(group: string, path: string) {
      paths.push(`${group}/${path}`);
      return { items: [{ value }] };
    },
  };
  const recorderFor = () => ({ record() {} });
  const context = { client: watched, informers, signal, clock, logger: silentLogger, recorderFor };
  const resourceOf = (apiVersion: string | undefined, kind: string) => resourceOfKind([things], apiVersion, kind);
  const options = { metrics, resourceOf, synced: Promise.resolve() };
  void new HorizontalPodAutoscalerController(context as unknown as ControllerContext, options).run();
  const rest = async () => {
    for (let turn = 0; turn < 50; turn++) await new Promise((resolve) => setImmediate(resolve));
  };
  /** Runs the next evaluation and returns the kinds of the objects that it wrote. */
  const pass = async () => {
    const asked = paths.length;
    written.length = 0;
    clock.advance(15_000);
    while (paths.length === asked) await rest();
    await rest();
    return written.map(({ kind }) => kind);
  };
  const countOf = async () => (await client.get<KubernetesObject>(things, metadata)).spec;

  // One metric fails, and the other recommends more replicas.
  while (written.length < 2) await rest();
  expect(await countOf()).toEqual({ count: 3 });
  expect(paths).toEqual(['external.metrics.k8s.io/namespaces/default/queue']);
  await show(3);
  expect(await pass()).toEqual(['HorizontalPodAutoscaler']);
  expect(await pass()).toEqual([]);

  value = '0';
  expect(await pass()).toEqual(['HorizontalPodAutoscaler']);
  expect(await countOf()).toEqual({ count: 3 });
  const patch = { spec: { metrics: [external] } };
  await client.patch(horizontalPodAutoscalers, metadata, 'merge', patch);
  await rest();
  expect(await pass()).toEqual(['HorizontalPodAutoscaler', 'Scale', 'HorizontalPodAutoscaler']);
  expect(await countOf()).toEqual({ count: 0 });
  await show(0);
  expect(await pass()).toEqual(['HorizontalPodAutoscaler']);
  expect(await pass()).toEqual([]);

  value = '25';
  expect(await pass()).toEqual(['Scale', 'HorizontalPodAutoscaler']);
  expect(await countOf()).toEqual({ count: 3 });
  end.abort();
});
