/**
 * Tests CSI volumes: provisioned for a claim, mounted in pods, and deleted with the claim. The driver is a fake backed
 * by real directories.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { CSINode } from '../../src/api/generated/types/storage-v1.ts';
import {
  ControllerServiceCapability_RPC_Type as ControllerCan,
  NodeServiceCapability_RPC_Type as NodeCan,
} from '../../src/gen/csi/v1/csi_pb.ts';
import { FakeDriver, readCalls } from '../../src/node-agent/volumes/csi/testing/fake-driver.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const kubectl = (args: string, input?: string) => cluster.kubectl(args, input);
const workers = ['worker-1', 'worker-2'];
const name = 'disks.example.com';
const root = join(cluster.dir, 'storage');
const drivers: FakeDriver[] = [];

const apply = (...items: object[]) => kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));

const claim = (claimName: string, storageClassName = 'made') => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name: claimName },
  spec: { storageClassName, accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
});

const pod = (podName: string, claimName: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: podName },
  spec: {
    // With a grace period of 0, the API would delete the pod before its node has released the volume. A volume that
    // needs no attachment could then briefly be on two nodes.
    terminationGracePeriodSeconds: 1,
    containers: [
      {
        name: 'main',
        image: 'trimast.local/busybox',
        command: ['sh', '-c', 'echo "$HOSTNAME" >> /data/log; exec sleep infinity'],
        volumeMounts: [{ name: 'data', mountPath: '/data' }],
      },
    ],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }],
  },
});

const handleOf = async (claimName: string) => {
  const volume = await kubectl(`get pvc ${claimName} -o jsonpath={.spec.volumeName}`);
  return kubectl(`get pv ${volume} -o jsonpath={.spec.csi.volumeHandle}`);
};
const callsAbout = (volume: string) =>
  readCalls(root)
    .filter((call) => call.volume === volume)
    .map(({ method }) => method);

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '2');
  for (const worker of workers) {
    const driver = new FakeDriver({
      name,
      nodeId: worker,
      root,
      segments: { 'disks.example.com/rack': 'r1' },
      nodeCan: [NodeCan.STAGE_UNSTAGE_VOLUME, NodeCan.EXPAND_VOLUME],
      controllerCan: [
        ControllerCan.CREATE_DELETE_VOLUME,
        ControllerCan.PUBLISH_UNPUBLISH_VOLUME,
        ControllerCan.EXPAND_VOLUME,
        ControllerCan.CREATE_DELETE_SNAPSHOT,
      ],
    });
    await driver.start(join(cluster.dir, 'data', worker, 'kubelet/plugins_registry'));
    drivers.push(driver);
  }
  const storage = { apiVersion: 'storage.k8s.io/v1', provisioner: name };
  await apply(
    { apiVersion: 'storage.k8s.io/v1', kind: 'CSIDriver', metadata: { name }, spec: { attachRequired: false } },
    { ...storage, kind: 'StorageClass', metadata: { name: 'made' }, volumeBindingMode: 'WaitForFirstConsumer' },
    { ...storage, kind: 'StorageClass', metadata: { name: 'at-once' }, allowVolumeExpansion: true },
  );
});
afterAll(async () => {
  for (const driver of drivers) driver.stop();
  await cluster.destroy();
});

test('nodes register the driver and get its topology labels', async () => {
  await waitFor('both nodes have the driver', async () => {
    const { items } = await cluster.json<{ items: CSINode[] }>('get csinodes');
    return items.flatMap(({ spec }) => spec.drivers).filter((driver) => driver.name === name).length === 2;
  });
  expect((await kubectl('get nodes -l disks.example.com/rack=r1 -o name')).trim().split('\n')).toHaveLength(2);
});

test('a volume is provisioned for its first pod, keeps its data across pods, and is deleted with the claim', async () => {
  await apply(claim('data'), pod('first', 'data'));
  await kubectl('wait --for=condition=Ready pod/first --timeout=120s');
  const volume = await handleOf('data');
  await kubectl('delete pod first --wait');
  await apply(pod('second', 'data'));
  await kubectl('wait --for=condition=Ready pod/second --timeout=120s');
  expect(readFileSync(join(root, 'volumes', volume, 'log'), 'utf8')).toBe('first\nsecond\n');
  await kubectl('delete pod second --wait');
  await kubectl('delete pvc data --timeout=60s');
  await waitFor('the volume is deleted', async () => (await kubectl('get pv -o name')).trim() === '');
  expect(existsSync(join(root, 'volumes', volume))).toBe(false);
  const use = ['nodeStageVolume', 'nodePublishVolume', 'nodeUnpublishVolume', 'nodeUnstageVolume'];
  expect(callsAbout(volume)).toEqual(['createVolume', ...use, ...use, 'deleteVolume']);
});

test('a claim with immediate binding gets a volume without a pod, and the volume can be expanded while in use', async () => {
  await apply(claim('early', 'at-once'));
  await kubectl('wait --for=jsonpath={.status.phase}=Bound pvc/early --timeout=60s');
  await apply(pod('user', 'early'));
  await kubectl('wait --for=condition=Ready pod/user --timeout=120s');
  const volume = await handleOf('early');
  await kubectl(`patch pvc early -p {"spec":{"resources":{"requests":{"storage":"3Gi"}}}}`);
  await kubectl('wait --for=jsonpath={.status.capacity.storage}=3Gi pvc/early --timeout=60s');
  expect(callsAbout(volume).slice(-2)).toEqual(['controllerExpandVolume', 'nodeExpandVolume']);
  await kubectl('delete pod user --wait');
  await kubectl('delete pvc early --timeout=60s');
  await waitFor('the volume is deleted', async () => (await kubectl('get pv -o name')).trim() === '');
});

test('a driver takes a snapshot, restores a volume from it, and deletes the snapshot', async () => {
  const group = 'snapshot.storage.k8s.io';
  await apply(
    {
      apiVersion: `${group}/v1`,
      kind: 'VolumeSnapshotClass',
      metadata: { name },
      driver: name,
      deletionPolicy: 'Delete',
    },
    claim('source', 'at-once'),
    pod('writer', 'source'),
  );
  await kubectl('wait --for=condition=Ready pod/writer --timeout=120s');
  await apply({
    apiVersion: `${group}/v1`,
    kind: 'VolumeSnapshot',
    metadata: { name: 'kept' },
    spec: { source: { persistentVolumeClaimName: 'source' }, volumeSnapshotClassName: name },
  });
  await kubectl('wait --for=jsonpath={.status.readyToUse}=true vs/kept --timeout=60s');
  const { spec, ...copy } = claim('copy', 'at-once');
  await apply({ ...copy, spec: { ...spec, dataSource: { apiGroup: group, kind: 'VolumeSnapshot', name: 'kept' } } });
  await kubectl('wait --for=jsonpath={.status.phase}=Bound pvc/copy --timeout=60s');
  expect(readFileSync(join(root, 'volumes', await handleOf('copy'), 'log'), 'utf8')).toBe('writer\n');
  await kubectl('delete vs kept --timeout=60s');
  expect(readdirSync(join(root, 'snapshots'))).toEqual([]);
  await kubectl('delete pod/writer pvc/source pvc/copy --timeout=60s');
});

test('with attachRequired, the volume is attached before use and detached afterwards', async () => {
  await kubectl(`delete csidriver ${name}`);
  await apply({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'CSIDriver',
    metadata: { name },
    spec: { attachRequired: true },
  });
  await apply(claim('attached', 'at-once'), pod('user', 'attached'));
  await kubectl('wait --for=condition=Ready pod/user --timeout=120s');
  const volume = await handleOf('attached');
  await kubectl('delete pod user --wait');
  await kubectl('delete pvc attached --timeout=60s');
  await waitFor('the volume is deleted', async () => (await kubectl('get pv -o name')).trim() === '', 60_000);
  expect(callsAbout(volume)).toEqual([
    'createVolume',
    'controllerPublishVolume',
    'nodeStageVolume',
    'nodePublishVolume',
    'nodeUnpublishVolume',
    'nodeUnstageVolume',
    'controllerUnpublishVolume',
    'deleteVolume',
  ]);
});

test('a volume moves to another node only after the first has released it, even after a forced pod deletion', async () => {
  const on = (nodeName: string) => {
    const one = pod(`on-${nodeName}`, 'moving');
    return { ...one, spec: { ...one.spec, nodeName } };
  };
  await apply(claim('moving', 'at-once'), on('worker-1'));
  await kubectl('wait --for=condition=Ready pod/on-worker-1 --timeout=120s');
  const volume = await handleOf('moving');
  const busy = { code: 13, details: 'somebody still writes' };
  for (const driver of drivers) driver.failures.set('nodeUnpublishVolume', busy);
  await kubectl('delete pod on-worker-1 --force');
  await apply(on('worker-2'));
  const events = () => kubectl('get events --field-selector involvedObject.name=on-worker-2');
  await waitFor('the reason', async () => (await events()).includes('Multi-Attach error for volume'), 60_000);
  await waitFor('a try to let go', async () => callsAbout(volume).includes('nodeUnpublishVolume'), 60_000);
  expect(callsAbout(volume)).not.toContain('controllerUnpublishVolume');
  for (const driver of drivers) driver.failures.clear();
  await kubectl('wait --for=condition=Ready pod/on-worker-2 --timeout=120s');
  const steps = callsAbout(volume).filter((method, i, all) => method !== all[i - 1]);
  const use = ['controllerPublishVolume', 'nodeStageVolume', 'nodePublishVolume'];
  const end = ['nodeUnpublishVolume', 'nodeUnstageVolume', 'controllerUnpublishVolume'];
  expect(steps).toEqual(['createVolume', ...use, ...end, ...use]);
  await kubectl('delete pod/on-worker-2 pvc/moving --timeout=60s');
});

test("a driver failure appears in the pod's events, and the pod runs once the driver recovers", async () => {
  await apply(claim('late', 'at-once'));
  await kubectl('wait --for=jsonpath={.status.phase}=Bound pvc/late --timeout=60s');
  const failure = { code: 13, details: 'the disk is on fire' };
  for (const driver of drivers) driver.failures.set('nodeStageVolume', failure);
  await apply(pod('burning', 'late'));
  await waitFor('the event', async () =>
    (await kubectl('describe pod burning')).includes('desc = the disk is on fire'),
  );
  for (const driver of drivers) driver.failures.clear();
  await kubectl('wait --for=condition=Ready pod/burning --timeout=120s');
  await kubectl('delete pod burning --wait');
  await kubectl('delete pvc late --timeout=60s');
});
