import { expect, it, vi } from 'vitest';
import { logPipelines, logSystemNamespace as namespace } from '../api/log-pipelines/types.ts';
import type { KubernetesObject } from '../api/types.ts';
import { FakeApiClient } from '../client/testing/fake-api-client.ts';
import { systemClock as clock } from '../lib/clock.ts';
import { silentLogger as logger } from '../lib/logger.ts';
import { AssignmentSource } from './assignment-source.ts';
import type { Item } from './items.ts';

it('removes a Secret from the nodes once the last LogPipeline that names it is deleted', async ({ onTestFinished }) => {
  const client = new FakeApiClient();
  const spec = { output: { http: { token: { secretKeyRef: { name: 'login', key: 'token' } } } } };
  for (const name of ['a', 'b']) {
    const pipeline = {
      apiVersion: `${logPipelines.group}/v1`,
      kind: 'LogPipeline',
      metadata: { namespace, name },
      spec,
    };
    await client.create(logPipelines, pipeline as KubernetesObject);
  }
  const abort = new AbortController();
  onTestFinished(() => abort.abort());
  const find = () => ({ apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: 'login' } });
  const source = new AssignmentSource({ client, find, clock, logger, signal: abort.signal });
  source.start();
  await source.ready(abort.signal);
  const remove = async (name: string) => {
    await client.delete(logPipelines, { namespace, name });
    await vi.waitUntil(() => !source.resolve('n', `logpipelines/${namespace}/${name}`), { timeout: 10_000 });
  };
  const secret: Item = `secrets/${namespace}/login`;
  await remove('a');
  expect(source.resolve('n', secret)).toBeDefined();
  await remove('b');
  expect(source.resolve('n', secret)).toBeUndefined();
  // The item stays listed, so that a resuming agent is told to remove it.
  expect(source.itemsOf('n')).toContain(secret);
});

it('keeps listing a Secret that an edited LogPipeline no longer names', async ({ onTestFinished }) => {
  const client = new FakeApiClient();
  const naming = (name: string) => ({ output: { http: { token: { secretKeyRef: { name, key: 'token' } } } } });
  const pipeline = { apiVersion: `${logPipelines.group}/v1`, kind: 'LogPipeline', metadata: { namespace, name: 'a' } };
  const created = await client.create(logPipelines, { ...pipeline, spec: naming('old') } as KubernetesObject);
  const abort = new AbortController();
  onTestFinished(() => abort.abort());
  const find = () => ({ apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: 'old' } });
  const source = new AssignmentSource({ client, find, clock, logger, signal: abort.signal });
  source.start();
  await source.ready(abort.signal);
  await client.update(logPipelines, { ...created, spec: naming('new') } as KubernetesObject);
  await vi.waitUntil(() => source.resolve('n', `secrets/${namespace}/new`), { timeout: 10_000 });
  const secret: Item = `secrets/${namespace}/old`;
  expect(source.resolve('n', secret)).toBeUndefined();
  expect(source.itemsOf('n')).toContain(secret);
});
