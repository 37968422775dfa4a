/**
 * Tests blob sharing between nodes with real files and connections. A list of nodes replaces the masters' lookup of
 * sources.
 */
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { appendFile, mkdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import type { Blob } from './blob.ts';
import { ContentFolder } from './content-folder.ts';
import type { Peers, Source } from './download.ts';
import { writeHosts } from './hosts-folder.ts';
import { startMirror } from './mirror.ts';
import { SharedBlobs } from './shared-blobs.ts';
import { StandIns } from './stand-ins.ts';

let folder: string;
const ends: (() => unknown)[] = [];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-sharing-'));
});
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
  rmSync(folder, { recursive: true, force: true });
});

const layer = randomBytes(3_000_000);
const digest = `sha256:${createHash('sha256').update(layer).digest('hex')}`;

interface Node {
  readonly name: string;
  readonly blobs: SharedBlobs;
  readonly file: string;
  /** The ingest directory of the node's containerd. */
  readonly ingest: string;
}

/** A set of in-process fake nodes, tried in the order in which they were added. `cut` can tamper with transfers. */
class Nodes {
  readonly all = new Map<string, Node>();
  readonly asked: string[] = [];
  cut: (source: string, offset: number, body: AsyncIterable<Buffer>) => AsyncIterable<Buffer> = (_, __, body) => body;

  async add(name: string, content?: Buffer): Promise<Node> {
    const store = join(folder, name, 'io.containerd.content.v1.content');
    await mkdir(join(store, 'blobs/sha256'), { recursive: true });
    const file = join(store, 'blobs/sha256', digest.slice(7));
    if (content) await writeFile(file, content);
    const peers: Peers = {
      find: async (_, failed) => {
        const other = [...this.all.keys()].find((one) => one !== name && !failed.includes(one));
        return other === undefined ? undefined : ({ node: other, host: '', port: 0 } satisfies Source);
      },
      fetch: async ({ node }, wanted, offset, signal) => {
        this.asked.push(`${name} ${node} ${offset > 0}`);
        const blob = await this.all.get(node)!.blobs.offer(wanted);
        if (!blob) throw new Error('answered 404');
        signal.addEventListener('abort', () => blob.close());
        return { sizeBytes: blob.sizeBytes, body: this.cut(node, offset, blob.read(offset, blob.sizeBytes)) };
      },
    };
    const blobs = new SharedBlobs({
      content: new ContentFolder(join(folder, name), silentLogger),
      peers,
      logger: silentLogger,
    });
    const node = { name, blobs, file, ingest: join(store, 'ingest/1') };
    this.all.set(name, node);
    return node;
  }
}

async function all(blob: Blob | undefined): Promise<Buffer | undefined> {
  if (!blob) return undefined;
  try {
    const pieces: Buffer[] = [];
    for await (const piece of blob.read(0, blob.sizeBytes)) pieces.push(piece);
    return Buffer.concat(pieces);
  } finally {
    blob.close();
  }
}

/** Downloads a layer like containerd: into the ingest directory first, and into the store once it is complete. */
async function receive({ blobs, ingest, file }: Node): Promise<void> {
  const blob = (await blobs.fetch(digest))!;
  await mkdir(ingest, { recursive: true });
  await writeFile(join(ingest, 'ref'), `k8s.io/1/layer-${digest}`);
  await writeFile(join(ingest, 'total'), `${blob.sizeBytes}`);
  await writeFile(join(ingest, 'data'), '');
  for await (const piece of blob.read(0, blob.sizeBytes)) await appendFile(join(ingest, 'data'), piece);
  blob.close();
  await rename(join(ingest, 'data'), file);
  await rm(ingest, { recursive: true });
}

it('does not offer an ingest of unknown size as an empty blob', async () => {
  const { blobs, ingest } = await new Nodes().add('a');
  await mkdir(ingest, { recursive: true });
  await writeFile(join(ingest, 'ref'), `k8s.io/1/layer-${digest}`);
  await writeFile(join(ingest, 'data'), 'the beginning');
  await writeFile(join(ingest, 'total'), '0');
  expect(await blobs.offer(digest)).toBeUndefined();
  await writeFile(join(ingest, 'total'), '100');
  const offered = await blobs.offer(digest);
  expect(offered?.sizeBytes).toBe(100);
  offered?.close();
});

it('when a source fails, the next one resumes at the same offset', async () => {
  const nodes = new Nodes();
  await nodes.add('a', layer);
  await nodes.add('b', layer);
  const { blobs } = await nodes.add('c');
  nodes.cut = async function* (source, _, body) {
    let seen = 0;
    for await (const piece of body) {
      yield piece;
      seen += piece.length;
      if (source === 'a' && seen > 1_000_000) throw new Error('killed');
    }
  };
  expect((await all(await blobs.fetch(digest)))?.equals(layer)).toBe(true);
  expect(nodes.asked).toEqual(['c a false', 'c b true']);
});

it('relays a blob to other nodes while containerd is still downloading it', async () => {
  const nodes = new Nodes();
  const second = await nodes.add('b');
  await nodes.add('a', layer);
  const rest = Promise.withResolvers<void>();
  nodes.cut = async function* (source, _, body) {
    let seen = 0;
    for await (const piece of body) {
      yield piece;
      seen += piece.length;
      if (source === 'a' && seen > 2_000_000) await rest.promise;
    }
  };
  const own = receive(second);
  while (!existsSync(join(second.ingest, 'data'))) await delay(1);
  const { blobs: third } = await nodes.add('c');
  const relayed = (await third.fetch(digest))!;
  const pieces: Buffer[] = [];
  for await (const piece of relayed.read(0, layer.length)) {
    pieces.push(piece);
    if (Buffer.concat(pieces).length > 1_000_000) rest.resolve();
  }
  relayed.close();
  expect(Buffer.concat(pieces).equals(layer)).toBe(true);
  expect(nodes.asked).toEqual(['b a false', 'c b false']);
  await own;
  expect((await all(await second.blobs.offer(digest)))?.equals(layer)).toBe(true);
});

it('when containerd abandons a download, its readers continue from another node', async () => {
  const nodes = new Nodes();
  const { ingest } = await nodes.add('a');
  await nodes.add('b', layer);
  await mkdir(ingest, { recursive: true });
  await writeFile(join(ingest, 'ref'), `k8s.io/1/layer-${digest}`);
  await writeFile(join(ingest, 'total'), `${layer.length}`);
  await writeFile(join(ingest, 'data'), layer.subarray(0, 1_000_000));
  const blob = (await (await nodes.add('c')).blobs.fetch(digest))!;
  const pieces: Buffer[] = [];
  for await (const piece of blob.read(0, layer.length)) {
    pieces.push(piece);
    await rm(ingest, { recursive: true, force: true });
  }
  blob.close();
  expect(Buffer.concat(pieces).equals(layer)).toBe(true);
  expect(nodes.asked).toEqual(['c a false', 'c b true']);
});

it('detects a blob that was damaged after verification, so that it is fetched elsewhere', async () => {
  const nodes = new Nodes();
  const a = await nodes.add('a', layer);
  await nodes.add('b', layer);
  expect((await all(await a.blobs.offer(digest)))?.equals(layer)).toBe(true);
  await delay(5);
  await writeFile(a.file, Buffer.concat([layer.subarray(1), Buffer.of(0)]));
  const { blobs } = await nodes.add('c');
  expect((await all(await blobs.fetch(digest)))?.equals(layer)).toBe(true);
  expect(nodes.asked).toEqual(['c a false', 'c b false']);
});

it('returns undefined if no node has the blob', async () => {
  const nodes = new Nodes();
  await nodes.add('a');
  const { blobs } = await nodes.add('b');
  expect(await blobs.fetch(digest)).toBeUndefined();
});

it('the mirror serves blobs by digest and from an offset, and refuses requests without its secret', async () => {
  const nodes = new Nodes();
  await nodes.add('a', layer);
  const { blobs } = await nodes.add('b');
  const names = new StandIns();
  const { url, authorization, close } = await startMirror(blobs, names, silentLogger);
  ends.push(close);
  const ask = (path: string, headers: Record<string, string> = { authorization }, method = 'GET') =>
    fetch(`${url}/v2/team/app/${path}?ns=registry.example`, { method, headers });
  const whole = await ask(`blobs/${digest}`);
  expect([whole.status, Buffer.from(await whole.arrayBuffer()).equals(layer)]).toEqual([200, true]);
  const rest = await ask(`blobs/${digest}`, { authorization, range: 'bytes=2999990-' });
  expect([rest.status, rest.headers.get('content-range')]).toEqual([206, 'bytes 2999990-2999999/3000000']);
  expect(Buffer.from(await rest.arrayBuffer())).toEqual(layer.subarray(-10));
  expect((await ask(`blobs/${digest}`, { authorization, range: 'bytes=3000000-' })).status).toBe(416);
  expect((await ask(`blobs/${digest}`, {})).status).toBe(403);
  expect((await ask(`manifests/${digest}`, { authorization }, 'HEAD')).status).toBe(404);
  expect((await ask('manifests/latest')).status).toBe(404);
});

it("the mirror resolves a name only during the pull for which it was given a digest, and returns the manifest's headers", async () => {
  const nodes = new Nodes();
  const manifest = Buffer.from(JSON.stringify({ schemaVersion: 2, manifests: [] }));
  const own = `sha256:${createHash('sha256').update(manifest).digest('hex')}`;
  const { blobs, file } = await nodes.add('a');
  await writeFile(join(file, '..', own.slice(7)), manifest);
  const names = new StandIns();
  const { url, authorization, close } = await startMirror(blobs, names, silentLogger);
  ends.push(close);
  const ask = async (reference: string) => {
    const path = `${url}/v2/team/app/manifests/${reference}?ns=registry.example`;
    const { status, headers } = await fetch(path, { method: 'HEAD', headers: { authorization } });
    return [status, headers.get('docker-content-digest'), headers.get('content-type'), headers.get('content-length')];
  };
  const known = [200, own, 'application/vnd.oci.image.index.v1+json', `${manifest.length}`];
  await names.during('registry.example/team/app:1', own, async () => {
    expect(await ask('1')).toEqual(known);
    expect((await ask('2'))[0]).toBe(404);
    expect((await ask(own))[0]).toBe(404);
  });
  expect((await ask('1'))[0]).toBe(404);
  await names.during(`registry.example/team/app@${own}`, own, async () => expect(await ask(own)).toEqual(known));
  // The name resolves to a digest for which no node has a valid manifest.
  await nodes.add('b', manifest);
  await names.during('registry.example/team/app:1', digest, async () => expect((await ask('1'))[0]).toBe(404));
});

it("lists the mirror before the operator's hosts, and preserves their configuration", async () => {
  const [configured, written] = [join(folder, 'configured'), join(folder, 'written')];
  const mirror = { url: 'http://127.0.0.1:5', authorization: 'Bearer x', resolves: false };
  await mkdir(join(configured, 'one.example'), { recursive: true });
  await writeFile(
    join(configured, 'one.example/hosts.toml'),
    'server = "https://one"\nca = "ca.crt"\n[host."https://two"]\n',
  );
  await writeFile(join(configured, 'one.example/ca.crt'), 'authority');
  await mkdir(join(configured, 'certificates.example'));
  await writeFile(join(configured, 'certificates.example/own.crt'), 'authority');
  await symlink(join(configured, 'one.example'), join(configured, 'same.example'));
  await writeHosts({ configured, written }, mirror);
  const read = (file: string) => readFile(join(written, file), 'utf8');
  expect(await read('one.example/hosts.toml')).toBe(`server = "https://one"
ca = "ca.crt"
[host."http://127.0.0.1:5"]
  capabilities = ["pull"]
  dial_timeout = "1s"
[host."http://127.0.0.1:5".header]
  Authorization = ["Bearer x"]
[host."https://two"]
`);
  expect(await read('one.example/ca.crt')).toBe('authority');
  expect(await read('same.example/hosts.toml')).toBe(await read('one.example/hosts.toml'));
  expect(await read('certificates.example/hosts.toml')).toMatch(/^ca = \["own.crt"\]\n\[host\."http:/);
  expect(await read('_default/hosts.toml')).toMatch(/^\[host\."http:/);
  rmSync(join(configured, 'one.example'), { recursive: true });
  await writeHosts({ configured, written }, { ...mirror, resolves: true });
  expect(await read('_default/hosts.toml')).toContain('capabilities = ["pull","resolve"]');
  expect(readdirSync(written).sort()).toEqual(['_default', 'certificates.example', 'same.example']);
});
