/** Pushes to an in-process registry and its blob servers, over connections that break. */
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { buildImage } from '../../../node-agent/images/index.ts';
import { startTestRegistry, type TestNode } from '../../../server/testing/registry.ts';
import { destinationOf, usualName } from './destination.ts';
import { openFile } from './from-file.ts';
import type { Descriptor, ImageSource } from './image-source.ts';
import { pushImage } from './push-image.ts';
import { RegistryClient } from './registry-client.ts';

let cluster: Awaited<ReturnType<typeof startTestRegistry>>;
const folder = mkdtempSync(join(tmpdir(), 'trimast-push-'));

beforeAll(async () => {
  cluster = await startTestRegistry(3);
});
afterAll(async () => {
  await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
});

function clientAt(port: number): RegistryClient {
  const { ca, cert, key } = cluster.tlsOf('admin') as Record<'ca' | 'cert' | 'key', Buffer>;
  const pems = { ca: String(ca), cert: String(cert), key: String(key) };
  return new RegistryClient({ server: `https://127.0.0.1:${port}`, namespace: 'default', ...pems });
}

const digestOf = (content: Uint8Array) => `sha256:${createHash('sha256').update(content).digest('hex')}`;
const quiet = { onSent: () => undefined, onBlob: () => undefined };

/** Builds an in-memory image with this layer, in an index that also lists another platform. */
function imageWith(layer: Buffer, onRead: (offset: number) => void = () => undefined) {
  const all = new Map<string, Buffer>();
  const add = (content: Buffer, mediaType: string): Descriptor => {
    all.set(digestOf(content), content);
    return { mediaType, digest: digestOf(content), size: content.length };
  };
  const json = (value: object, type: string) => add(Buffer.from(JSON.stringify(value)), type);
  const [config, layers] = [json({ os: 'linux' }, 'application/vnd.oci.image.config.v1+json'), [add(layer, 'x/layer')]];
  const type = 'application/vnd.oci.image.manifest.v1+json';
  const image = json({ schemaVersion: 2, mediaType: type, config, layers }, type);
  const elsewhere = { ...image, digest: digestOf(Buffer.from('elsewhere')) };
  const target = json({ schemaVersion: 2, manifests: [elsewhere, image] }, 'application/vnd.oci.image.index.v1+json');
  const source: ImageSource = {
    images: [{ names: [], target }],
    has: async (digest) => all.has(digest),
    async *read(digest, offset) {
      const content = all.get(digest)!;
      const isLayer = digest === layers[0]!.digest;
      if (isLayer) onRead(offset);
      for (let at = offset; at < content.length; at += 65_536) {
        yield content.subarray(at, at + 65_536);
        if (isLayer) await new Promise((resolve) => setTimeout(resolve, 1));
      }
    },
    close: async () => undefined,
  };
  return { source, target, image, layer: layers[0]!.digest };
}

test('pushes an archive, and sends no blobs on a second push', async () => {
  const file = join(folder, 'app.tar');
  const files = [{ kind: 'file', name: 'hello', data: randomBytes(100_000) }] as const;
  writeFileSync(file, buildImage({ reference: 'example.test/some/app:3', files }));
  const source = await openFile(file);
  const client = clientAt(cluster.server.port);
  const [{ names, target }] = source.images as [(typeof source.images)[0]];
  const destination = destinationOf(usualName(names[0]!, 'team'), 'any:1', 'default');
  expect(destination).toEqual({ repository: 'team/app', tag: '3' });
  const wasThere: boolean[] = [];
  for (let i = 0; i < 2; i++)
    await pushImage(source, target, destination, client, { ...quiet, onBlob: (_, known) => wasThere.push(known) });
  expect(wasThere).toEqual([false, false, true, true]);
  expect((await cluster.call('GET', '/v2/team/app/manifests/3')).status).toBe(200);
  await source.close();
  client.close();
});

test('resumes an upload after a broken connection, and pushes only the available platform of an index', async () => {
  const offsets: number[] = [];
  const { source, target, image, layer } = imageWith(randomBytes(6_000_000), (offset) => offsets.push(offset));
  let left = 2;
  const proxy = createServer((client: Socket) => {
    const server = connect(cluster.server.port, '127.0.0.1');
    let bytes = 0;
    client.on('data', (data) => {
      bytes += data.length;
      if (bytes < 3_000_000 || left === 0) return;
      left--;
      client.destroy();
      server.end();
    });
    for (const socket of [client, server]) socket.on('error', () => undefined);
    client.pipe(server).pipe(client);
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  const client = clientAt((proxy.address() as { port: number }).port);
  const digest = await pushImage(source, target, { repository: 'team/broken', tag: '1' }, client, quiet);
  client.close();
  proxy.close();
  expect(digest).toBe(image.digest);
  expect(offsets.some((offset) => offset > 0)).toBe(true);
  const { bytes } = await cluster.call('GET', `/v2/team/broken/blobs/${layer}`);
  expect(digestOf(bytes)).toBe(layer);
});

test('restarts an upload on another node when its node is killed', async () => {
  let reads = 0;
  const { source, target, layer } = imageWith(randomBytes(8_000_000), () => reads++);
  const uploadsOf = ({ folder }: TestNode) =>
    readdirSync(join(folder, 'uploads')).map((name) => join(folder, 'uploads', name));
  const earlier = new Set(cluster.nodes.flatMap(uploadsOf));
  const isLayer = (path: string) =>
    !earlier.has(path) && (statSync(path, { throwIfNoEntry: false })?.size ?? 0) > 500_000;
  // The receiving node is unpredictable, because the nodes share a disk whose free space changes.
  const receiver = () => cluster.nodes.find((node) => uploadsOf(node).some(isLayer));
  let isKilled = false;
  async function* read(digest: string, offset: number) {
    let bytes = 0;
    for await (const piece of source.read(digest, offset)) {
      yield piece;
      bytes += piece.length;
      if (isKilled || bytes < 4_000_000) continue;
      isKilled = true;
      await (await vi.waitUntil(receiver, { timeout: 60_000 })).kill();
    }
  }
  const client = clientAt(cluster.server.port);
  await pushImage({ ...source, read }, target, { repository: 'team/killed', tag: '1' }, client, quiet);
  client.close();
  expect(reads).toBeGreaterThan(1);
  const { bytes } = await cluster.call('GET', `/v2/team/killed/blobs/${layer}`);
  expect(digestOf(bytes)).toBe(layer);
});

test.each(['a/b@sha256:00', 'Team/app', 'docker.io/library/app:1', 'app:1:2'])(
  'rejects "%s" as a destination name',
  (name) => expect(() => destinationOf(name, '10.0.0.1:6443', 'default')).toThrow('is not a valid image name'),
);

test('accepts names with and without the registry host and namespace', () => {
  const of = (name: string) => destinationOf(name, '10.0.0.1:6443', 'mine');
  expect(of('10.0.0.1:6443/team/app')).toEqual({ repository: 'team/app', tag: 'latest' });
  expect(of('app:2')).toEqual({ repository: 'mine/app', tag: '2' });
});
