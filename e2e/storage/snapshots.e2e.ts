/** Tests snapshots of node-local volumes, using only standard objects and kubectl. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { VolumeSnapshot, VolumeSnapshotContent } from '../../src/api/volume-snapshots/types.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const kubectl = (args: string, input?: string) => cluster.kubectl(args, input);
const apply = (...items: object[]) => kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));

const snapshotGroup = 'snapshot.storage.k8s.io';

const claim = (name: string, dataSource?: object) => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name },
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '64Mi' } }, dataSource },
});
const pod = (name: string, claimName = name) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    terminationGracePeriodSeconds: 1,
    containers: [
      {
        name: 'main',
        image: 'trimast.local/busybox',
        command: ['sleep', 'infinity'],
        volumeMounts: [{ name: 'data', mountPath: '/data' }],
      },
    ],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }],
  },
});
const snapshot = (name: string, persistentVolumeClaimName: string, volumeSnapshotClassName?: string) => ({
  apiVersion: `${snapshotGroup}/v1`,
  kind: 'VolumeSnapshot',
  metadata: { name },
  spec: { source: { persistentVolumeClaimName }, volumeSnapshotClassName },
});
const ofSnapshot = (name: string) => ({ apiGroup: snapshotGroup, kind: 'VolumeSnapshot', name });

const isReady = (name: string) => kubectl(`wait --for=jsonpath={.status.readyToUse}=true vs/${name} --timeout=120s`);
const isRunning = (name: string) => kubectl(`wait --for=condition=Ready pod/${name} --timeout=180s`);
const read = (name: string) => kubectl(`exec ${name} -- cat /data/file`);
const write = (name: string, text: string) => kubectl(`exec -i ${name} -- dd of=/data/file`, `${text}\n`);

beforeAll(() => cluster.up('--masters', '1', '--workers', '2'));
afterAll(() => cluster.destroy());

test("a volume restored from a snapshot has the snapshot's data, and a clone has the current data", async () => {
  await apply(claim('first'), pod('first'));
  await isRunning('first');
  await write('first', 'old');
  await apply(snapshot('monday', 'first'));
  await isReady('monday');
  expect(await kubectl('get vs monday')).toMatch(/READYTOUSE\s+SOURCEPVC[\s\S]*monday\s+true\s+first\s+64Mi\s+local/);
  await write('first', 'new');
  // Both pods must be scheduled to the node that has the data, whichever node the scheduler would prefer.
  await apply(claim('restored', ofSnapshot('monday')), pod('restored'));
  await apply(claim('copy', { kind: 'PersistentVolumeClaim', name: 'first' }), pod('copy'));
  await Promise.all([isRunning('restored'), isRunning('copy')]);
  expect([await read('first'), await read('restored'), await read('copy')]).toEqual(['new\n', 'old\n', 'new\n']);
});

test('a snapshot outlives its claim', async () => {
  await kubectl('delete pod/first pvc/first --timeout=120s');
  await apply(claim('again', ofSnapshot('monday')), pod('again'));
  await isRunning('again');
  expect(await read('again')).toBe('old\n');
});

test('a missing snapshot class is reported, and the snapshot is taken once the class exists', async () => {
  await apply(snapshot('tuesday', 'copy', 'nowhere'));
  const found = () => cluster.json<VolumeSnapshot>('get vs tuesday');
  await waitFor('the reason', async () => (await found()).status?.error !== undefined);
  expect((await found()).status?.error?.message).toContain(`volumesnapshotclass.${snapshotGroup} "nowhere" not found`);
  const made = { driver: 'local.trimast.io', deletionPolicy: 'Delete' };
  await apply({
    apiVersion: `${snapshotGroup}/v1`,
    kind: 'VolumeSnapshotClass',
    metadata: { name: 'nowhere' },
    ...made,
  });
  await isReady('tuesday');
});

test('a volume is backed up to a directory and restored into a new claim', async () => {
  const place = join(cluster.dir, 'place');
  mkdirSync(place);
  await cluster.must('volume', 'backup', 'enable', '--to', place);
  await cluster.must('volume', 'backup', 'create', 'copy');
  await write('copy', 'newer');
  await cluster.must('volume', 'backup', 'restore', 'copy', '--as', 'back');
  await apply(pod('back'));
  await isRunning('back');
  expect([await read('back'), await read('copy')]).toEqual(['new\n', 'newer\n']);
});

test('deleting VolumeSnapshots also deletes their VolumeSnapshotContents', async () => {
  await kubectl('delete vs --all --timeout=120s');
  expect((await cluster.json<{ items: VolumeSnapshotContent[] }>('get vsc')).items).toEqual([]);
});
