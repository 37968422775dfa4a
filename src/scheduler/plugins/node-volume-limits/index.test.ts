import { expect, test } from 'vitest';
import type { PersistentVolume, PersistentVolumeClaim, Volume } from '../../../api/generated/types/core-v1.ts';
import type { CSINode, StorageClass } from '../../../api/generated/types/storage-v1.ts';
import { TestCluster } from '../../testing/test-cluster.ts';
import { defaultPlugins } from '../index.ts';
import { listedVolumes } from '../volume-binding/listed-volumes.ts';

const driver = 'disks.example.com';
const claim = (name: string, volumeName?: string): PersistentVolumeClaim => ({
  metadata: { namespace: 'default', name, annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } },
  spec: { storageClassName: 'made', ...(volumeName !== undefined && { volumeName }) },
  status: { phase: volumeName === undefined ? 'Pending' : 'Bound' },
});
const volume = (name: string): PersistentVolume => ({
  metadata: { name },
  spec: { csi: { driver, volumeHandle: name } },
});
const limited = (name: string, count: number): CSINode => ({
  metadata: { name },
  spec: { drivers: [{ name: driver, nodeID: name, allocatable: { count } }] },
});
const using = (...names: string[]): { volumes: Volume[] } => ({
  volumes: names.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } })),
});

test("enforces a node's volume limit for a driver, and counts a shared volume once", () => {
  const made: StorageClass = {
    metadata: { name: 'made' },
    provisioner: driver,
    volumeBindingMode: 'WaitForFirstConsumer',
  };
  const names = ['one', 'two', 'three'];
  const view = listedVolumes({
    claims: [
      ...names.map((name) => claim(name, name)),
      { ...claim('new'), metadata: { namespace: 'default', name: 'new' } },
    ],
    volumes: names.map(volume),
    storageClasses: [made],
    csiNodes: [limited('a', 2)],
  });
  const cluster = new TestCluster({ a: {} }, defaultPlugins({ volumes: view }));
  expect(cluster.place(using('one', 'two'))).toBe('a');
  expect(cluster.place(using('one'))).toBe('a');
  const full = '0/1 nodes are available: 1 node(s) exceed max volume count.';
  expect(cluster.decide(using('three'))).toContain(full);
  expect(cluster.decide(using('new'))).toContain(full);
});

test('with preventPodSchedulingIfMissing, a pod that uses a CSI driver is placed only on a node that has the driver', () => {
  const decide = (preventPodSchedulingIfMissing: boolean, csiNodes: CSINode[]) => {
    const drivers = [{ metadata: { name: driver }, spec: { preventPodSchedulingIfMissing } }];
    const listed = { claims: [claim('one', 'one')], volumes: [volume('one')], storageClasses: [], drivers, csiNodes };
    return new TestCluster({ a: {}, b: {} }, defaultPlugins({ volumes: listedVolumes(listed) })).decide(using('one'));
  };
  expect(decide(false, [])).toBe('a');
  expect(decide(true, [])).toBe(`0/2 nodes are available: 2 ${driver} CSI driver is not installed on the node.`);
  expect(decide(true, [limited('b', 1)])).toBe('b');
});
