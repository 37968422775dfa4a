/** Tests the HTTPS client, kubeconfig loading and discovery against Trimast's API server. */

import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ConfigMap, Pod } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { type HttpHarness, startHttpHarness } from '../apiserver/testing/http-harness.ts';
import { silentLogger } from '../lib/logger.ts';
import { renderKubeconfig, writeKubeconfig } from '../pki/kubeconfig.ts';
import { discover, findKind, findResource } from './discovery.ts';
import { HttpClient } from './http-client.ts';
import { Informer } from './informer.ts';
import { parseKubeconfig } from './kubeconfig.ts';
import { connect } from './package/connect.ts';

let http: HttpHarness;
let client: HttpClient;
const key = (name: string) => ({ namespace: 'default', name });
const configMap = (name: string, data = {}): ConfigMap => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace: 'default' },
  data,
});

beforeAll(async () => {
  http = await startHttpHarness();
  const server = `https://127.0.0.1:${http.server.port}`;
  const files = http.pki.files('admin');
  client = new HttpClient(parseKubeconfig(renderKubeconfig({ server, clusterName: 'c', userName: 'admin', files })));
});
afterAll(async () => {
  client.close();
  await http.stop();
});

it("creates, reads, updates and deletes objects, and reports the server's error reasons", async () => {
  const created = await client.create(resources.configMaps, configMap('a', { x: '1' }));
  expect(await client.get<ConfigMap>(resources.configMaps, key('a'))).toEqual(created);
  await expect(client.create(resources.configMaps, configMap('a'))).rejects.toMatchObject({ reason: 'AlreadyExists' });
  const updated = await client.update(resources.configMaps, { ...created, data: { x: '2' } });
  await expect(client.update(resources.configMaps, created)).rejects.toMatchObject({ reason: 'Conflict' });
  const patched = await client.patch<ConfigMap>(resources.configMaps, key('a'), 'merge', { data: { y: '3' } });
  expect([updated.data, patched.data]).toEqual([{ x: '2' }, { x: '2', y: '3' }]);
  const options = { preconditions: { uid: 'another' } };
  await expect(client.delete(resources.configMaps, key('a'), options)).rejects.toMatchObject({ reason: 'Conflict' });
  await client.delete(resources.configMaps, key('a'));
  await expect(client.get(resources.configMaps, key('a'))).rejects.toMatchObject({ reason: 'NotFound', code: 404 });
});

it('lists in pages and deletes collections by selector', async () => {
  const labelled = (name: string) => ({
    ...configMap(name),
    metadata: { name, namespace: 'default', labels: { page: 'yes' } },
  });
  await Promise.all(['p1', 'p2', 'p3'].map((name) => client.create(resources.configMaps, labelled(name))));
  const selection = { namespace: 'default', labelSelector: 'page=yes' };
  const first = await client.list<ConfigMap>(resources.configMaps, { ...selection, limit: 2 });
  const second = await client.list<ConfigMap>(resources.configMaps, {
    ...selection,
    limit: 2,
    continue: first.continue,
  });
  expect([...first.items, ...second.items].map(({ kind, metadata }) => `${kind} ${metadata?.name}`)).toEqual([
    'ConfigMap p1',
    'ConfigMap p2',
    'ConfigMap p3',
  ]);
  await client.deleteCollection(resources.configMaps, selection);
  expect((await client.list(resources.configMaps, selection)).items).toEqual([]);
});

it('binds a pod, and an informer receives the update over HTTPS', async () => {
  const stop = new AbortController();
  const informer = new Informer<Pod>({ client, resource: resources.pods, logger: silentLogger });
  const ended = informer.run(stop.signal);
  await informer.synced;
  const bound = new Promise<Pod>((resolve) => informer.addHandler({ update: resolve }));
  const pod: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'p', namespace: 'default' },
    spec: { containers: [{ name: 'c', image: 'i' }] },
  };
  await client.create(resources.pods, pod);
  await client.bind(key('p'), 'n1');
  expect((await bound).spec?.nodeName).toBe('n1');
  stop.abort();
  await ended;
});

it('finds resources by typed name, and by apiVersion and kind', async () => {
  const all = await discover((path, accept) => client.raw(path, accept));
  expect(findResource(all, 'deploy')).toMatchObject({
    group: 'apps',
    version: 'v1',
    resource: 'deployments',
    namespaced: true,
  });
  expect(findResource(all, 'no')).toMatchObject({ group: '', resource: 'nodes', namespaced: false });
  expect(findKind(all, 'v1', 'Pod')?.subresources).toContain('log');
  expect(findKind(all, 'apps/v1', 'ReplicaSet')?.resource).toBe('replicasets');
});

it.each([{ name: '' }, {}, { name: '.' }, { name: '..' }, { metadata: { name: 'kept' } }])(
  'a call for one object refuses the key %j instead of addressing the collection',
  async (partial) => {
    const bad = { namespace: 'default', ...partial } as never;
    await client.create(resources.configMaps, configMap('kept'));
    const refusal = { reason: 'BadRequest' };
    await expect(client.delete(resources.configMaps, bad)).rejects.toMatchObject(refusal);
    await expect(client.get(resources.configMaps, bad)).rejects.toMatchObject(refusal);
    await expect(client.patch(resources.configMaps, bad, 'merge', {})).rejects.toMatchObject(refusal);
    await expect(client.evict(bad)).rejects.toMatchObject(refusal);
    await client.delete(resources.configMaps, key('kept'));
  },
);

it('an informer of trimast/client rejects with NotFound for a kind that is not served', async () => {
  const kubeconfig = join(http.pki.path, 'kubeconfig');
  const server = `https://127.0.0.1:${http.server.port}`;
  writeKubeconfig(kubeconfig, { server, clusterName: 'c', userName: 'admin', files: http.pki.files('admin') });
  const cluster = await connect({ kubeconfig });
  const informer = cluster.informer({ group: 'example.com', version: 'v1', resource: 'lamps' });
  await expect(informer.finally(() => cluster.close())).rejects.toMatchObject({ reason: 'NotFound' });
});
