/**
 * Tests the image registry with real stores and node servers. e2e/node/cluster-registry.full.e2e.ts also tests it with
 * real clients.
 */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { quotaAnnotation, registryName, registryResources } from '../api/image-registry/types.ts';
import { resources, type TypedObject } from '../api/types.ts';
import { systemClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { readSettings, Upkeep } from '../registry/index.ts';
import { startTestRegistry, type TestNode } from './testing/registry.ts';

let cluster: Awaited<ReturnType<typeof startTestRegistry>>;
let upkeep: Upkeep;
const stop = new AbortController();

beforeAll(async () => {
  cluster = await startTestRegistry(2);
  const { client, registry } = cluster;
  const { store, nodes, holdings } = registry;
  const more = { clock: systemClock, logger: silentLogger, signal: stop.signal };
  upkeep = new Upkeep({ client, store, nodes, pods: registry.pods, blobs: holdings.blobs, ...more });
});
afterAll(async () => {
  stop.abort();
  await cluster.stop();
});

const digestOf = (text: string) => `sha256:${createHash('sha256').update(text).digest('hex')}`;

async function pushBlob(repository: string, content: string) {
  const digest = digestOf(content);
  const answer = await cluster.call('POST', `/v2/${repository}/blobs/uploads/?digest=${digest}`, { body: content });
  return { digest, size: content.length, status: answer.status, text: answer.text };
}

async function pushImage(repository: string, tag: string, content: string) {
  const { digest, size } = await pushBlob(repository, content);
  const manifest = JSON.stringify({ schemaVersion: 2, config: { digest, size, mediaType: 'x/y' }, layers: [] });
  const answer = await cluster.call('PUT', `/v2/${repository}/manifests/${tag}`, { body: manifest });
  expect(answer.status, answer.text).toBe(201);
  return { blob: digest, manifest: digestOf(manifest) };
}

function filesOf({ folder }: TestNode): string[] {
  return readdirSync(join(folder, 'blobs'), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.includes('.'))
    .map(({ parentPath, name }) => join(parentPath, name));
}
const holders = (digest: string) =>
  cluster.nodes.filter((node) => filesOf(node).some((file) => file.endsWith(digest.slice(7)))).map(({ name }) => name);

/** Backdates all blob files, as if they had been unused for an hour. */
function age(): void {
  const past = new Date(Date.now() - 3_600_000);
  for (const node of cluster.nodes) for (const file of filesOf(node)) utimesSync(file, past, past);
}

test('a download switches from a damaged copy to the intact one midway, and the damaged copy is replaced', async () => {
  const content = 'x'.repeat(3_000_000);
  const { blob } = await pushImage('team/damaged', '1', content);
  expect(holders(blob)).toHaveLength(2);
  const file = filesOf(cluster.nodes[0]!).find((one) => one.endsWith(blob.slice(7)))!;
  const bytes = readFileSync(file);
  bytes[2_500_000] = 0;
  writeFileSync(file, bytes);
  // Either copy may be read first.
  await expect
    .poll(async () => {
      const answer = await cluster.call('GET', `/v2/team/damaged/blobs/${blob}`);
      expect(answer.text === content).toBe(true);
      return holders(blob).length;
    })
    .toBe(1);
  await upkeep.audit();
  await upkeep.pass();
  expect(holders(blob)).toHaveLength(2);
});

test('files that were missing during an audit count as copies again once they are back', async () => {
  const { blob } = await pushImage('team/away', '1', 'away');
  const files = cluster.nodes.flatMap(filesOf).filter((file) => file.endsWith(blob.slice(7)));
  for (const file of files) renameSync(file, `${file}.away`);
  await upkeep.audit();
  for (const file of files) renameSync(`${file}.away`, file);
  age();
  await upkeep.audit();
  expect(holders(blob)).toHaveLength(2);
  expect((await cluster.call('GET', `/v2/team/away/blobs/${blob}`)).text).toBe('away');
});

test.each([0, 1])(
  'the last copy of a blob is kept when its record lists only node %i, which has lost the file',
  async (index) => {
    const { blob } = await pushImage('team/last', '1', `last ${index}`);
    const node = cluster.nodes[index]!;
    await cluster.registry.holdings.catalog.changeBlob('team', blob, (spec) => ({ ...spec!, nodes: [node.name] }));
    rmSync(filesOf(node).find((file) => file.endsWith(blob.slice(7)))!);
    age();
    await upkeep.audit();
    expect((await cluster.call('GET', `/v2/team/last/blobs/${blob}`)).text).toBe(`last ${index}`);
  },
);

test("a blob can be downloaded through a node's port", async () => {
  const { blob } = await pushImage('team/through', '1', 'through');
  const token = (await cluster.call('GET', '/v2/token')).body.token;
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    const headers = { authorization: `Bearer ${token}` };
    const [node] = cluster.nodes;
    const target = { host: '127.0.0.1', port: node!.port, path: `/v2/team/through/blobs/${blob}`, headers };
    request({ ...target, ...cluster.tlsOf('none'), agent: false }, resolve)
      .on('error', reject)
      .end();
  });
  expect(await text(answer)).toBe('through');
});

test('access follows the permissions on images in the namespace, and its service accounts may pull', async () => {
  await pushImage('rights/app', '1', 'rights');
  const manifest = '/v2/rights/app/manifests/1';
  const token = async (namespace: string) => {
    const account = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'robot', namespace } };
    await cluster.client.create(resources.serviceAccounts, account);
    const spec = { audiences: ['registry.trimast.io'] };
    const path = `/api/v1/namespaces/${namespace}/serviceaccounts/robot/token`;
    const { body } = await cluster.call('POST', path, { body: { spec } });
    return { authorization: `Basic ${Buffer.from(`any:${body.status.token}`).toString('base64')}` };
  };
  const [own, other] = [await token('rights'), await token('default')];
  const status = async (method: string, headers: Record<string, string>) =>
    (await cluster.call(method, manifest, { headers, as: 'none' })).status;
  expect(await status('GET', own)).toBe(200);
  expect(await status('DELETE', own)).toBe(403);
  expect(await status('GET', other)).toBe(403);
  expect(await status('GET', {})).toBe(401);
  expect(await status('GET', { authorization: 'Bearer nonsense' })).toBe(401);
  const subjects = [{ kind: 'ServiceAccount', name: 'robot', namespace: 'default' }];
  const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'registry.trimast.io:view' };
  const bindings = '/apis/rbac.authorization.k8s.io/v1/namespaces/rights/rolebindings';
  await cluster.call('POST', bindings, { body: { metadata: { name: 'pull' }, roleRef, subjects } });
  expect(await status('GET', other)).toBe(200);
});

test('an image that a pod uses cannot be deleted, and deleting an unused one removes its blob from the nodes', async () => {
  const { blob, manifest } = await pushImage('team/used', '1', 'used');
  const path = `/v2/team/used/manifests/${manifest}`;
  const spec = { containers: [{ name: 'main', image: '10.0.0.1:6443/team/used:1' }] };
  cluster.pods.push({ metadata: { namespace: 'team', name: 'web' }, spec });
  const refused = await cluster.call('DELETE', path);
  expect(refused).toMatchObject({ status: 409 });
  expect(refused.text).toContain('pod team/web uses this image');
  cluster.pods.pop();
  expect((await cluster.call('DELETE', path)).status).toBe(202);
  expect((await cluster.call('GET', '/v2/team/used/manifests/1')).status).toBe(404);
  age();
  await upkeep.pass();
  expect(holders(blob)).toEqual([]);
});

test('the leader automatically removes the blobs of a deleted image', async () => {
  const { client, registry } = cluster;
  const { store, nodes, holdings } = registry;
  const { blob, manifest } = await pushImage('team/seen', '1', 'seen');
  const leading = new AbortController();
  const more = { clock: systemClock, logger: silentLogger, signal: leading.signal };
  new Upkeep({ client, store, nodes, pods: registry.pods, blobs: holdings.blobs, ...more }).start();
  age();
  expect((await cluster.call('DELETE', `/v2/team/seen/manifests/${manifest}`)).status).toBe(202);
  await expect.poll(() => holders(blob), { timeout: 30_000 }).toEqual([]);
  leading.abort();
});

test('a push in progress keeps its layers, even if an image with the same layers is deleted', async () => {
  const { blob, manifest } = await pushImage('team/shared', '1', 'shared');
  // A second push starts by checking whether the layer exists.
  expect((await cluster.call('HEAD', `/v2/team/other/blobs/${blob}`)).status).toBe(200);
  await cluster.call('DELETE', `/v2/team/shared/manifests/${manifest}`);
  age();
  await upkeep.pass();
  expect(holders(blob)).toHaveLength(2);
});

test('a namespace cannot exceed its quota', async () => {
  await pushBlob('small/app', 'a'.repeat(600));
  const namespace = await cluster.client.get<TypedObject>(resources.namespaces, { name: 'small' });
  const annotations = { [quotaAnnotation]: '1k' };
  await cluster.client.update(resources.namespaces, { ...namespace, metadata: { ...namespace.metadata, annotations } });
  const refused = await pushBlob('small/app', 'b'.repeat(600));
  expect(refused.status).toBe(409);
  expect(refused.text).toContain('(1k, with');
  expect((await pushBlob('small/app', 'c'.repeat(300))).status).toBe(201);
});

test('concurrent pushes do not exceed a quota together', async () => {
  const metadata = { name: 'crowded', annotations: { [quotaAnnotation]: '1k' } };
  await cluster.client.create(resources.namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata });
  const pushes = Array.from('abcdef', (letter) => pushBlob('crowded/app', letter.repeat(300)));
  const statuses = (await Promise.all(pushes)).map(({ status }) => status);
  expect(statuses.filter((status) => status === 201)).toHaveLength(3);
  expect(statuses.filter((status) => status === 409)).toHaveLength(3);
});

test('the number of copies can be changed at run time', async () => {
  const { blob } = await pushImage('team/copies', '1', 'copies');
  const third = await cluster.startNode('node-x');
  cluster.nodes.push(third);
  const set = async (copies: number) => {
    await cluster.client.patch(registryResources.registries, { name: registryName }, 'merge', { spec: { copies } });
    // The new setting may take a moment to become visible.
    await expect.poll(async () => (await readSettings(cluster.client)).copies).toBe(copies);
    age();
    await upkeep.pass();
  };
  await expect.poll(async () => (await cluster.registry.nodes()).length).toBe(3);
  await set(3);
  expect(holders(blob)).toHaveLength(3);
  await set(1);
  expect(holders(blob)).toHaveLength(1);
  expect(holders((await pushBlob('team/copies', 'one copy')).digest)).toHaveLength(1);
  await set(2);
  expect(holders(blob)).toHaveLength(2);
  await third.kill();
  await cluster.client.delete(resources.nodes, { name: third.name });
  cluster.nodes.pop();
});

test('blobs of a node that is gone are read from the others and copied again', async () => {
  const { blob } = await pushImage('team/lost', '1', 'lost');
  const third = await cluster.startNode('node-3');
  const [first] = cluster.nodes;
  await first!.kill();
  await cluster.client.delete(resources.nodes, { name: first!.name });
  cluster.nodes.splice(0, 1, third);
  const known = async () => (await cluster.registry.nodes()).map(({ name }) => name).sort();
  await expect.poll(known).toEqual(cluster.nodes.map(({ name }) => name).sort());
  expect((await cluster.call('GET', `/v2/team/lost/blobs/${blob}`)).text).toBe('lost');
  await upkeep.pass();
  expect(holders(blob)).toHaveLength(2);
});
