/**
 * Tests one worker with its own small disk: `trimast down`, a disk that differs from the cluster's records, and a full
 * disk.
 */
import { execFileSync } from 'node:child_process';
import { createCipheriv, createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { PersistentVolume, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { logAfterRestart, savingPods } from '../support/saving-pods.ts';

const mib = 2 ** 20;
const cluster = new Cluster();
const outside = mkdtempSync(join(tmpdir(), 'trimast-node-disk-'));
const disk = join(outside, 'disk');
const images = join(disk, 'worker-1/disk/volumes');
const kubectl = (args: string, input?: string) => cluster.kubectl(args, input);
const apply = (...items: object[]) => kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
const ready = (name: string) => kubectl(`wait --for=condition=Ready pod/${name} --timeout=180s`);
const shell = (pod: string, script: string) => kubectl(`exec -i ${pod} -c main -- sh -e`, `${script}\n`);
const volume = (args: string) => cluster.must('volume', ...args.split(' '));
const listed = (pattern: RegExp) => waitFor(`${pattern}`, async () => pattern.test(await volume('list')), 120_000);

const claim = (name: string, storage: string) => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name },
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } },
});
const pod = (name: string, source: object, image = 'trimast.local/busybox') => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    terminationGracePeriodSeconds: 1,
    // Prevents eviction, so that the disk stays full while the writer writes.
    priorityClassName: 'system-node-critical',
    nodeName: 'worker-1',
    containers: [
      { name: 'main', image, command: ['sleep', 'infinity'], volumeMounts: [{ name: 'v', mountPath: '/data' }] },
    ],
    volumes: [{ name: 'v', ...source }],
  },
});
const user = (name: string) => pod(name, { persistentVolumeClaim: { claimName: name } });

/**
 * Starts the cluster with the agent's and containerd's data directories mounted from the small disk. `trimast down`
 * unmounts them.
 */
async function up(...args: string[]): Promise<void> {
  for (const name of ['worker-1', 'worker-1-containerd']) {
    for (const parent of [disk, join(cluster.dir, 'data')]) mkdirSync(join(parent, name), { recursive: true });
    execFileSync('mount', ['--bind', join(disk, name), join(cluster.dir, 'data', name)]);
  }
  await cluster.up(...args);
}

beforeAll(async () => {
  const image = join(outside, 'disk.img');
  execFileSync('mkfs.ext4', ['-q', '-m', '0', '-b', '4096', image, '320M']);
  mkdirSync(disk);
  execFileSync('mount', ['-o', 'loop', image, disk]);
  await up('--masters', '1', '--workers', '1');
});
afterAll(async () => {
  try {
    await cluster.destroy();
  } finally {
    execFileSync('umount', ['--lazy', disk]);
    rmSync(outside, { recursive: true, force: true });
  }
});

test('"trimast down" gives pods their grace period, and an interrupted job is reported as failed', async () => {
  await kubectl('apply -f -', savingPods());
  await Promise.all(['store', 'job'].map(ready));
  await cluster.must('restart', 'worker-1');
  expect(await waitFor('the agent', () => shell('store', 'cat /data/log'))).toBe('started\n');
  expect(await cluster.must('down')).toMatch(/waiting up to \d+ s for .*default\/store/);
  await up();
  const status = async (name: string) => (await cluster.json<Pod>(`get pod ${name}`)).status;
  await waitFor('the restart', async () => (await status('store'))?.containerStatuses?.[0]?.restartCount === 1);
  expect(await waitFor('the log', () => shell('store', 'cat /data/log'))).toBe(logAfterRestart);
  await waitFor('the job to fail', async () => (await status('job'))?.phase === 'Failed');
  expect((await status('job'))?.containerStatuses?.[0]?.state?.terminated?.reason).toBe('NodeShutdown');
  await kubectl('delete pod/store pod/job pvc/store --timeout=120s');
}, 300_000);

test('after a restore, volumes newer than the backup can be adopted or deleted, and a claim deleted since then shows DataMissing', async () => {
  const create = async (name: string) => {
    await apply(claim(name, '16Mi'), user(name));
    await ready(name);
    await shell(name, `echo ${name} >/data/file`);
    await kubectl(`delete pod ${name} --timeout=120s`);
    return kubectl(`get pvc ${name} -o jsonpath={.spec.volumeName}`);
  };
  await create('older');
  const backups = join(outside, 'backups');
  await cluster.must('backup', 'create', '--to', backups);
  const [newer, unwanted] = await Promise.all([create('newer'), create('unwanted')]);
  await kubectl('delete pvc older --timeout=120s');
  await waitFor('the deletion', async () => readdirSync(images).length === 2);
  await cluster.must('down');
  await cluster.must('backup', 'restore', join(backups, readdirSync(backups)[0]!), '--replace');
  await up();

  await listed(/older .* DataMissing/);
  expect(await volume('list')).toMatch(new RegExp(`${newer} +16Mi +worker-1 +default/newer`));
  expect(await volume('explain older')).toContain('trimast volume give-up worker-1');
  await waitFor('the event', async () => (await kubectl('get events')).includes('VolumeDataMissing'));

  expect((await cluster.trimast('volume', 'delete', unwanted)).code).toBe(2);
  expect(readdirSync(images)).toHaveLength(2);
  await volume(`delete ${unwanted} --yes`);
  expect(readdirSync(images)).toHaveLength(1);

  await volume(`adopt ${newer}`);
  expect(await volume('give-up worker-1 --yes')).toContain('default/older');
  await apply(user('newer'), user('older'));
  await Promise.all(['newer', 'older'].map(ready));
  expect([await shell('newer', 'cat /data/file'), await shell('older', 'ls /data')]).toEqual(['newer\n', '']);
  expect(await volume('list')).not.toMatch(/ORPHANED|DataMissing/);
  const { spec } = await cluster.json<PersistentVolume>(`get pv ${newer}`);
  expect(spec?.persistentVolumeReclaimPolicy).toBe('Retain');
  await kubectl('delete pod/newer pod/older --timeout=120s');
}, 400_000);

/** Starts a registry in which every image has one layer of 200 MiB, more than the disk has free. */
async function serveHugeImage(): Promise<{ image: string; close(): void }> {
  const digestOf = (data: Buffer) => `sha256:${createHash('sha256').update(data).digest('hex')}`;
  const layer = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(200 * mib));
  const rootfs = { type: 'layers', diff_ids: [digestOf(layer)] };
  const architecture = process.arch === 'x64' ? 'amd64' : process.arch;
  const config = Buffer.from(JSON.stringify({ architecture, os: 'linux', rootfs }));
  const type = (kind: string) => `application/vnd.oci.image.${kind}`;
  const describe = (kind: string, data: Buffer) => ({
    mediaType: type(kind),
    digest: digestOf(data),
    size: data.length,
  });
  const mediaType = type('manifest.v1+json');
  const parts = { config: describe('config.v1+json', config), layers: [describe('layer.v1.tar', layer)] };
  const manifest = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, ...parts }));
  const blobs = new Map([layer, config].map((data) => [digestOf(data), data]));
  const server = createServer(({ url = '' }, response) => {
    const body = blobs.get(url.split('?')[0]!.split('/').at(-1)!) ?? manifest;
    const own = body === manifest && { 'content-type': mediaType, 'docker-content-digest': digestOf(manifest) };
    response.writeHead(200, { 'content-length': body.length, ...own }).end(body);
  });
  const { address } = (await cluster.members()).find(({ kind }) => kind === 'lb')!;
  await new Promise<void>((resolve) => server.listen(0, address, resolve));
  const at = `${address}:${(server.address() as AddressInfo).port}`;
  mkdirSync(join(cluster.dir, 'config/registries', at), { recursive: true });
  writeFileSync(join(cluster.dir, 'config/registries', at, 'hosts.toml'), `server = "http://${at}"\n`);
  return { image: `${at}/huge:1`, close: () => void server.close().closeAllConnections() };
}

test('all writes to a claim succeed while an emptyDir, the host and image pulls fill the disk', async () => {
  await apply(claim('writer', '128Mi'), user('writer'), pod('filler', { emptyDir: {} }));
  await Promise.all(['writer', 'filler'].map(ready));
  // On a full disk no command can be started in a container, so one shell stays open.
  const writer = cluster.spawnKubectl(['exec', '-i', 'writer', '--', 'sh']);
  let output = '';
  for (const stream of [writer.stdout, writer.stderr]) stream.on('data', (data) => (output += data));
  const freeBytes = () => statfsSync(disk).bavail * statfsSync(disk).bsize;
  /** Writes 15 MiB with fsync and 15 MiB without, with a different pattern for each file. */
  const write = async (round: string) => {
    expect(freeBytes()).toBeLessThan(4 * mib);
    const file = (name: string, flag: string) =>
      `yes ${name} | head -c ${15 * mib} | dd of=/data/${name} bs=1M ${flag} 2>/dev/null`;
    writer.stdin.write(`${file(`${round}-a`, 'conv=fsync')} && ${file(`${round}-b`, '')}; echo ${round} $?\n`);
    await waitFor(`the writes of round ${round}`, async () => new RegExp(`${round} \\d`).test(output));
    expect(output).toContain(`${round} 0`);
    // Forces writeback while the disk is still full.
    execFileSync('sync', ['--file-system', join(cluster.dir, 'data/worker-1/pods', uid, 'volumes/v')]);
  };
  const uid = await kubectl('get pod writer -o jsonpath={.metadata.uid}');
  const registry = await serveHugeImage();
  try {
    writer.stdin.write('echo open\n');
    await waitFor('the shell', async () => output.includes('open'));

    await expect(shell('filler', 'dd if=/dev/zero of=/data/fill bs=1M')).rejects.toThrow('No space left on device');
    await write('emptydir');
    await kubectl('delete pod filler --timeout=180s');

    expect(() => writeFileSync(join(disk, 'fill'), Buffer.alloc(200 * mib))).toThrow('ENOSPC');
    await write('host');
    rmSync(join(disk, 'fill'));

    await apply(pod('puller', { emptyDir: {} }, registry.image));
    await waitFor('the pull to fill the disk', async () => freeBytes() < 4 * mib, 120_000);
    await write('pull');
  } finally {
    writer.kill();
    registry.close();
  }

  // Removes the failed download from containerd's store, so that the node works again. `down` also unmounts the volume.
  await cluster.must('down', '--grace-period', '0');
  rmSync(join(disk, 'worker-1-containerd/io.containerd.content.v1.content/ingest'), { recursive: true });
  await up();
  const names = ['emptydir', 'host', 'pull'].flatMap((round) => [`${round}-a`, `${round}-b`]);
  const sumOf = (name: string) =>
    createHash('md5')
      .update(Buffer.alloc(15 * mib, `${name}\n`))
      .digest('hex');
  const sums = await waitFor('the writer', () => shell('writer', `cd /data; md5sum ${names.join(' ')}`), 180_000);
  expect(sums).toBe(names.map((name) => `${sumOf(name)}  ${name}\n`).join(''));
  expect(await kubectl('get events')).not.toContain('VolumeConditionAbnormal');
}, 600_000);
