/** Tests the pull-through cache against upstream registries with unusual behavior. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { registryName, registryResources } from '../api/image-registry/types.ts';
import { resources } from '../api/types.ts';
import { systemClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { ImageCache, readSettings } from '../registry/index.ts';
import { startTestRegistry } from './testing/registry.ts';
import { digestOf, type TestRegistry } from './testing/registry-images.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-origins-'));
const contents = new Map<string, string>();
const servers: Server[] = [];
const caches: ImageCache[] = [];
const userAgents = new Set<string | undefined>();
let cluster: TestRegistry;
let other: string;
/** Overrides a response of the upstream registry. Returns true if it has responded. */
let quirk: (url: URL, response: ServerResponse) => unknown = () => false;

/** A fake upstream registry. Its challenge names no scope, and a token is valid for one host and one repository. */
function answer(request: IncomingMessage, response: ServerResponse): void {
  const url = new URL(request.url ?? '', `https://${request.headers.host}`);
  userAgents.add(request.headers['user-agent']);
  if (url.origin !== other && quirk(url, response)) return;
  const [, path, reference = ''] = /^\/v2\/(.+)\/\w+\/([^/]+)$/.exec(url.pathname) ?? [];
  const content = contents.get(reference) ?? contents.get(`${path}:${reference}`);
  if (url.pathname === '/token')
    response.end(JSON.stringify({ token: `${url.host}/${url.searchParams.get('scope')}` }));
  else if (request.headers.authorization !== `Bearer ${url.host}/repository:${path}:pull`)
    response.writeHead(401, { 'www-authenticate': `Bearer realm="${url.origin}/token"` }).end();
  else if (content === undefined) response.writeHead(404).end();
  // Headers without a length make the body chunked.
  else response.writeHead(200, { 'docker-content-digest': digestOf(content) }).end(content);
}

async function listen(): Promise<string> {
  const { certFile, keyFile } = cluster.pki.files('node1');
  const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) }, answer);
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

beforeAll(async () => {
  cluster = await startTestRegistry(1);
  other = await listen();
  const ca = readFileSync(cluster.pki.files('node1').caFile, 'utf8');
  const spec = { caches: [{ registry: 'hub.example', server: await listen(), ca }] };
  await cluster.client.patch(registryResources.registries, { name: registryName }, 'merge', { spec });
  const status = { nodeInfo: { architecture: 'amd64' } };
  await cluster.client.patch(resources.nodes, { name: 'node-1' }, 'merge', { status }, 'status');
});
afterEach(async () => {
  quirk = () => false;
  await Promise.all(caches.splice(0).map((cache) => cache.stop()));
});
afterAll(async () => {
  for (const server of servers) server.close().closeAllConnections();
  await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
});

/** Returns an empty cache, like that of a master that has just started. */
function newCache(backfillDelayMs?: number): ImageCache {
  const { client, registry } = cluster;
  const settings = () => readSettings(client);
  caches.push(
    new ImageCache({
      client,
      holdings: registry.holdings,
      settings,
      folder,
      backfillDelayMs,
      clock: systemClock,
      logger: silentLogger,
    }),
  );
  return caches.at(-1)!;
}

function add(content: string) {
  contents.set(digestOf(content), content);
  return { digest: digestOf(content), size: content.length };
}

const manifestOf = (config: string) => JSON.stringify({ schemaVersion: 2, config: add(config), layers: [] });
const nameOf = (path: string) => ({ registry: 'hub.example', path });

function addImage(path: string, manifest = manifestOf(`config of ${path}`)): string {
  contents.set(`${path}:1`, manifest);
  return add(manifest).digest;
}

async function read(cache: ImageCache, path: string, what: 'manifests' | 'blobs', digest: string): Promise<string> {
  const blob = await cache.open(nameOf(path), what, digest);
  return text(blob.read(0, blob.sizeBytes)).finally(() => blob.close());
}

test('pulls with a private CA, a challenge without a scope and a layer without a length', async () => {
  const [cache, digest] = [newCache(), addImage('plain')];
  expect(await cache.resolve(nameOf('plain'), '1')).toEqual({ digest });
  expect(await read(cache, 'plain', 'blobs', digestOf('config of plain'))).toBe('config of plain');
  expect([...userAgents]).toEqual([expect.stringMatching(/^trimast\//)]);
});

test('follows a redirect to another registry that has its own tokens', async () => {
  const [cache, digest] = [newCache(), addImage('mirror/moved')];
  quirk = ({ pathname }, response) =>
    response.writeHead(307, { location: other + pathname.replace('/v2/', '/v2/mirror/') }).end();
  expect(await cache.resolve(nameOf('moved'), '1')).toEqual({ digest });
  expect(await read(cache, 'moved', 'blobs', digestOf('config of mirror/moved'))).toBe('config of mirror/moved');
});

test.each([
  [503, true],
  [200, true],
  [401, false],
])(
  'whether the cached image is served when the token service responds %i without a token: %s',
  async (status, isServed) => {
    const digest = addImage('known');
    await newCache().resolve(nameOf('known'), '1');
    quirk = ({ pathname }, response) => pathname === '/token' && response.writeHead(status).end('<html>');
    const resolving = newCache().resolve(nameOf('known'), '1');
    if (isServed) expect(await resolving).toMatchObject({ digest, earlier: {} });
    else await expect(resolving).rejects.toThrow('rejects the image cache');
  },
);

test('a 500 for one repository does not block another', async () => {
  const [cache, digest] = [newCache(), addImage('sound')];
  quirk = ({ pathname }, response) => pathname.includes('/broken/') && response.writeHead(500).end();
  await expect(cache.resolve(nameOf('broken'), '1')).rejects.toMatchObject({ code: 'UNAVAILABLE' });
  expect(await cache.resolve(nameOf('sound'), '1')).toEqual({ digest });
});

test("prefetches the image's manifest and blobs for the nodes' architecture, and serves them during an upstream outage", async () => {
  const manifests = ['arm64', 'amd64'].map((architecture) => ({
    ...add(manifestOf(architecture)),
    platform: { os: 'linux', architecture },
  }));
  addImage('whole', JSON.stringify({ schemaVersion: 2, manifests }));
  await newCache(1).resolve(nameOf('whole'), '1');
  const kept = (content: string) => cluster.registry.holdings.catalog.blob('kube-system', digestOf(content));
  await expect.poll(() => kept('amd64'), { timeout: 30_000 }).toBeDefined();
  expect(await kept('arm64')).toBeUndefined();
  quirk = (_, response) => response.writeHead(503).end();
  const cache = newCache();
  expect(await read(cache, 'whole', 'manifests', manifests[1]!.digest)).toBe(manifestOf('amd64'));
  expect(await read(cache, 'whole', 'blobs', digestOf('amd64'))).toBe('amd64');
});
