/** Tests the pull-through cache against an upstream registry that requires credentials, rate-limits and goes down. */
import { createHash, randomBytes } from 'node:crypto';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { registryName, registryResources } from '../api/image-registry/types.ts';
import { resources } from '../api/types.ts';
import { systemClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { ReloadingCertificates } from '../lib/tls/reloading-certificates.ts';
import { Upkeep } from '../registry/index.ts';
import { CacheClient } from '../registry/sharing/index.ts';
import { startTestRegistry } from './testing/registry.ts';

let cluster: Awaited<ReturnType<typeof startTestRegistry>>;
let origin: Server;
let client: CacheClient;
/** The authenticated requests that the upstream registry received. */
let asked: string[] = [];
/** If set, the upstream registry returns this error response. */
let trouble: { status: number; headers?: Record<string, string> } | undefined;

const digestOf = (content: Uint8Array) => `sha256:${createHash('sha256').update(content).digest('hex')}`;
const content = new Map<string, Buffer>();
const tags = new Map<string, string>();
const basic = `Basic ${Buffer.from('robot:sesame').toString('base64')}`;
const type = 'application/vnd.oci.image.manifest.v1+json';

function addImage(tag: string, bytes: number): { manifest: string; layer: string } {
  const add = (data: Buffer) => {
    content.set(digestOf(data), data);
    return { mediaType: 'x/y', digest: digestOf(data), size: data.length };
  };
  const [config, layer] = [add(Buffer.from(`{"tag":"${tag}"}`)), add(randomBytes(bytes))];
  const manifest = add(Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType: type, config, layers: [layer] })));
  tags.set(tag, manifest.digest);
  return { manifest: manifest.digest, layer: layer.digest };
}

const setCache = (spec: object) =>
  cluster.client.patch(registryResources.registries, { name: registryName }, 'merge', { spec });

beforeAll(async () => {
  cluster = await startTestRegistry(2);
  origin = createServer((request, response) => {
    const { pathname } = new URL(request.url ?? '', 'http://origin');
    const { port } = origin.address() as AddressInfo;
    if (pathname === '/token') {
      const isRobot = request.headers.authorization === basic;
      response.writeHead(isRobot ? 200 : 401).end(JSON.stringify({ token: 'good' }));
      return;
    }
    if (request.headers.authorization !== 'Bearer good') {
      const realm = `http://127.0.0.1:${port}/token`;
      response.writeHead(401, { 'www-authenticate': `Bearer realm="${realm}",service="origin",scope="pull"` }).end();
      return;
    }
    asked.push(`${request.method} ${pathname.replace('/v2/library/app/', '')}`);
    const reference = pathname.split('/').at(-1)!;
    const digest = tags.get(reference) ?? reference;
    const data = content.get(digest);
    if (trouble || !data) response.writeHead(trouble?.status ?? 404, trouble?.headers).end();
    else {
      const headers = { 'content-length': data.length, 'docker-content-digest': digest, 'content-type': type };
      response.writeHead(200, headers).end(request.method === 'HEAD' ? undefined : data);
    }
  });
  await new Promise<void>((resolve) => origin.listen(0, '127.0.0.1', resolve));
  const auths = { 'hub.example': { username: 'robot', password: 'sesame' } };
  await cluster.client.create(resources.secrets, {
    ...{ apiVersion: 'v1', kind: 'Secret', type: 'kubernetes.io/dockerconfigjson' },
    metadata: { namespace: 'kube-system', name: 'hub' },
    data: { '.dockerconfigjson': Buffer.from(JSON.stringify({ auths })).toString('base64') },
  } as never);
  const server = `http://127.0.0.1:${(origin.address() as AddressInfo).port}`;
  await setCache({ caches: [{ registry: 'hub.example', server, secret: 'hub', maxSize: '3M' }] });
  const certificates = new ReloadingCertificates(cluster.pki.files('node1'));
  client = new CacheClient({ masters: () => [`127.0.0.1:${cluster.server.port}`], certificates });
});
afterAll(async () => {
  client.close();
  origin.close();
  await cluster.stop();
});
beforeEach(() => {
  asked = [];
  trouble = undefined;
});

const image = { registry: 'hub.example', path: 'library/app' };
async function fetchBlob(digest: string, what: 'manifests' | 'blobs' = 'blobs', offset = 0): Promise<Buffer> {
  const { body } = await client.fetch(image, what, digest, offset, new AbortController().signal);
  return buffer(body);
}

test('concurrent pulls cause one authenticated upstream request per object', async () => {
  const { manifest, layer } = addImage('1', 1_500_000);
  const answers = await Promise.all(Array.from({ length: 10 }, () => client.resolve(image, '1')));
  expect(answers).toEqual(Array(10).fill({ digest: manifest }));
  const layers = await Promise.all(Array.from({ length: 10 }, () => fetchBlob(layer)));
  for (const one of layers) expect(digestOf(one)).toBe(layer);
  expect(digestOf(await fetchBlob(manifest, 'manifests'))).toBe(manifest);
  expect(asked).toEqual(['HEAD manifests/1', `GET manifests/${manifest}`, `GET blobs/${layer}`]);
  expect((await fetchBlob(layer, 'blobs', 1_499_990)).length).toBe(10);
});

test('leaves uncached registries and missing images for the node to pull directly', async () => {
  expect(await client.resolve({ registry: 'other.example', path: 'app' }, '1')).toBeUndefined();
  expect(await client.resolve(image, 'none')).toBeUndefined();
});

test('refuses a manifest that is larger than 4 MiB', async () => {
  const { manifest } = addImage('endless', 1_000);
  content.set(manifest, Buffer.alloc(64 * 1024 * 1024, ' '));
  await expect(fetchBlob(manifest, 'manifests')).rejects.toThrow('the limit of 4194304 bytes');
});

test('refuses a request from an ordinary user', async () => {
  const answer = await cluster.call('GET', '/v2/library/app/manifests/1?ns=hub.example', { as: 'eve' });
  expect(answer.status).toBe(403);
});

test('honors an upstream rate limit for the requested time, and serves cached images meanwhile', async () => {
  const { manifest } = addImage('limited', 1_000);
  await client.resolve(image, 'limited');
  // A newly started master knows only what is stored in the cluster.
  const { holdings } = cluster.registry;
  const { ImageCache, readSettings } = await import('../registry/index.ts');
  const settings = () => readSettings(cluster.client);
  const options = { client: cluster.client, holdings, settings, folder: '/tmp', clock: systemClock };
  const cache = new ImageCache({ ...options, logger: silentLogger });
  trouble = { status: 429, headers: { 'retry-after': '2' } };
  asked = [];
  const answer = await cache.resolve(image, 'limited');
  expect(answer).toMatchObject({ digest: manifest, earlier: { reason: expect.stringContaining('429') } });
  expect(Date.now() - answer.earlier!.atMs).toBeLessThan(600_000);
  await expect(cache.resolve(image, 'unknown')).rejects.toMatchObject({ code: 'TOOMANYREQUESTS' });
  expect(asked).toEqual(['HEAD manifests/limited']);
  trouble = undefined;
  await expect.poll(async () => (await cache.resolve(image, 'limited')).earlier, { timeout: 10_000 }).toBeUndefined();
  await cache.stop();
});

test('evicts an unused image when space runs out, keeps one that a pod uses, and drops the rest once caching is turned off', async () => {
  const more = { clock: systemClock, logger: silentLogger, signal: new AbortController().signal };
  const { store, nodes, holdings, pods } = cluster.registry;
  const upkeep = new Upkeep({ client: cluster.client, store, nodes, pods, blobs: holdings.blobs, ...more });
  const { layer } = addImage('2', 2_000_000);
  await client.resolve(image, '2');
  await fetchBlob(layer);
  const kept = async () => (await holdings.catalog.tags('kube-system')).map(({ spec }) => spec.tag).sort();
  await expect.poll(async () => (await holdings.catalog.blob('kube-system', layer))?.spec.nodes.length).toBe(2);
  cluster.pods.push({ metadata: {}, spec: { containers: [{ name: 'a', image: 'hub.example/library/app:1' }] } });
  await upkeep.pass();
  expect(await kept()).toContain('1');
  expect(await kept()).not.toContain('2');
  cluster.pods.length = 0;
  await setCache({ caches: [] });
  await upkeep.pass();
  expect(await kept()).toEqual([]);
});
