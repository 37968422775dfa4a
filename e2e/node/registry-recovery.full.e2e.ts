/**
 * Tests the built-in registry with skopeo and containerd through a restore, a missing disk, pruning and an upstream
 * outage.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { RegistryReport } from '../../src/api/image-registry/reports.ts';
import { Cluster, type ClusterStatus, waitFor } from '../support/cluster.ts';
import { pathsBelow } from '../support/files.ts';
import { makeArchive } from '../support/program-image.ts';

const run = promisify(execFile);
const cluster = new Cluster();
const folder = mkdtempSync(join(tmpdir(), 'trimast-registry-recovery-'));
const limitMs = 180_000;
let host: string;
let login: string;
let upstream: Server | undefined;

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '1', '--virtual-address', 'auto');
  const { registry } = (await cluster.status()) as ClusterStatus & { registry: Record<string, string> };
  host = new URL(registry.url!).host;
  login = `${registry.username}:${registry.password}`;
  copyFileSync(registry.caFile!, join(folder, 'ca.crt'));
}, 300_000);

afterAll(async () => {
  upstream?.close().closeAllConnections();
  await cluster.destroy();
  rmSync(folder, { recursive: true, force: true });
});

/** Creates an image archive whose layer is unique to `name`, and returns its skopeo reference. */
function archiveOf(name: string): string {
  const own = join(folder, name);
  mkdirSync(own);
  writeFileSync(join(own, 'busybox'), Buffer.concat([readFileSync('/bin/busybox'), Buffer.from(name)]));
  return `docker-archive:${makeArchive(own, join(own, 'busybox'), 'example.test/app:1')}`;
}

/** Pushes a new image, and returns its manifest's digest. */
async function push(name: string, image: string): Promise<string> {
  const options = [
    '--insecure-policy',
    '--dest-cert-dir',
    folder,
    '--dest-creds',
    login,
    '--digestfile',
    join(folder, 'digest'),
  ];
  await run('skopeo', ['copy', ...options, archiveOf(name), `docker://${host}/${image}`]);
  return readFileSync(join(folder, 'digest'), 'utf8');
}

function pull(image: string): Promise<unknown> {
  const options = ['--insecure-policy', '--src-cert-dir', folder, '--src-creds', login];
  return run('skopeo', [
    'copy',
    ...options,
    `docker://${host}/${image}`,
    `dir:${mkdtempSync(join(folder, 'pulled-'))}`,
  ]);
}

async function startPod(name: string, image: string): Promise<void> {
  const containers = [{ name: 'main', image, imagePullPolicy: 'Always', command: ['/busybox', 'sleep', '3600'] }];
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name },
    spec: { terminationGracePeriodSeconds: 0, containers },
  };
  await cluster.kubectl('apply -f -', JSON.stringify(pod));
  const phase = () => cluster.kubectl(`get pod ${name} -o jsonpath={.status.phase}`);
  await waitFor(`pod ${name} to run`, async () => (await phase()) === 'Running', limitMs);
}

const blobs = () => join(cluster.dir, 'data/worker-1/registry/blobs');
const manifestCopies = () => pathsBelow(blobs()).filter((name) => name.endsWith('.manifest')).length;
const check = async () => JSON.parse((await cluster.trimast('image', 'check', '-o', 'json')).stdout) as RegistryReport;

test('an image pushed after a backup is recovered with "image adopt" after the restore, and is pulled through the virtual address', async () => {
  await push('before', 'default/before:1');
  const backups = mkdtempSync(join(folder, 'backups-'));
  await cluster.must('backup', 'create', '--to', backups);
  const backup = join(backups, readdirSync(backups)[0]!);
  const digest = await push('after', 'default/after:1');
  await waitFor('the node to have both manifests', async () => manifestCopies() === 2, limitMs);
  await cluster.must('down');
  await cluster.must('backup', 'restore', backup, '--replace');
  await cluster.must('up');
  const audited = async () =>
    readFileSync(join(cluster.dir, 'logs/master-1.log'), 'utf8').includes('layers without a record');
  await waitFor('an audit of the disk', audited, limitMs);
  await expect(pull('default/after:1')).rejects.toThrow('manifest unknown');
  expect(await cluster.must('image', 'check')).toMatch(
    new RegExp(`Images without a record:\n.*\ndefault/after@${digest} +1 +0`),
  );
  expect(await cluster.must('image', 'adopt')).toBe(`adopted default/after@${digest} (tags: 1)\n`);
  // `host` is the virtual address, which is not in the agent's configuration.
  expect(readFileSync(join(cluster.dir, 'config/worker-1.json'), 'utf8')).not.toContain(`"${host}"`);
  await startPod('adopted', `${host}/default/after:1`);
}, 600_000);

test('prune deletes an image whose tag was overwritten, unless a pod uses that image', async () => {
  const unused = await push('unused', 'default/after:1');
  await push('current', 'default/after:1');
  const planned = await cluster.must('image', 'prune', '--older-than', '0s', '--dry-run');
  expect(planned).toContain(`would delete default/after@${unused}`);
  expect(planned).toMatch(/kept .*pod default\/adopted uses it/);
  await pull(`default/after@${unused}`);
  expect(await cluster.must('image', 'prune', 'after', '--older-than', '0s')).toBe(
    planned.replace('would delete', 'deleted'),
  );
  await expect(pull(`default/after@${unused}`)).rejects.toThrow('manifest unknown');
  await pull('default/after:1');
  await expect(
    run('skopeo', ['list-tags', '--cert-dir', folder, '--creds', login, `docker://${host}/default/none`]),
  ).rejects.toThrow();
}, 300_000);

test('missing blobs are reported while their directory is gone, and an image can be pulled again when the directory returns', async () => {
  renameSync(join(blobs(), 'sha256'), join(folder, 'away'));
  await expect(pull('default/before:1')).rejects.toThrow();
  expect((await cluster.trimast('image', 'check')).code).toBe(1);
  expect((await check()).incompleteImages).toHaveLength(3);
  await waitFor('an event', async () => (await cluster.kubectl('get events')).includes('LayerMissing'), limitMs);
  renameSync(join(folder, 'away'), join(blobs(), 'sha256'));
  await waitFor('the image', () => pull('default/before:1').then(() => true), limitMs);
}, 300_000);

test('containerd pulls through the cache from a token-authenticated registry that sends neither a scope nor Content-Length', async () => {
  const layout = join(folder, 'upstream');
  await run('skopeo', ['copy', '--insecure-policy', archiveOf('cached'), `oci:${layout}:1`]);
  const [{ digest, mediaType }] = JSON.parse(readFileSync(join(layout, 'index.json'), 'utf8')).manifests;
  upstream = createServer(({ url = '', headers }, response) => {
    const { pathname, searchParams, origin } = new URL(url, `http://${headers.host}`);
    const reference = pathname.endsWith('/1') ? digest : pathname.split('/').at(-1);
    if (pathname === '/token') response.end(JSON.stringify({ token: searchParams.get('scope') }));
    else if (headers.authorization !== 'Bearer repository:app:pull')
      response.writeHead(401, { 'www-authenticate': `Bearer realm="${origin}/token"` }).end();
    else {
      const content = readFileSync(join(layout, 'blobs', reference.replace(':', '/')));
      const actual = `sha256:${createHash('sha256').update(content).digest('hex')}`;
      response.writeHead(200, { 'content-type': mediaType, 'docker-content-digest': actual }).end(content);
    }
  });
  const { address } = (await cluster.members()).find(({ kind }) => kind === 'lb')!;
  await once(upstream.listen(0, address), 'listening');
  // Nodes would use TLS for this registry, so only the cache can supply the image.
  const registry = `${address}:${(upstream.address() as AddressInfo).port}`;
  const spec = { caches: [{ registry, server: `http://${registry}` }] };
  await cluster.kubectl(`patch imageregistry cluster --type merge -p ${JSON.stringify({ spec })}`);
  await startPod('cached', `${registry}/app:1`);
  const kept = async () =>
    (await cluster.kubectl('get imageblobs -n kube-system -o name')).trim().split('\n').length === 2;
  await waitFor('the cache to keep config and layer', kept, limitMs);
}, 300_000);
