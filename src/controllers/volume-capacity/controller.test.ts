import { afterEach, beforeEach, expect, it } from 'vitest';
import type { CSIDriver, CSIStorageCapacity, StorageClass } from '../../api/generated/types/storage-v1.ts';
import { resources } from '../../api/types.ts';
import { ControllerServiceCapability_RPC_Type as Can } from '../../gen/csi/v1/csi_pb.ts';
import { type Harness, harness } from '../testing/harness.ts';
import { driverName, FakeStorage, seedNodes } from '../volumes/testing/fake-storage.ts';
import { volumeCapacityController } from './controller.ts';
import { rounded } from './plan.ts';

const storageClass: StorageClass = {
  metadata: { name: 'disks' },
  provisioner: driverName,
  volumeBindingMode: 'WaitForFirstConsumer',
};
const gib = 1024n ** 3n;

let h: Harness;
let storage: FakeStorage;
beforeEach(() => {
  h = harness();
  storage = new FakeStorage();
  seedNodes(h.client, 'a', 'b');
  storage.answers.ControllerGetCapabilities = () => ({
    capabilities: [Can.CREATE_DELETE_VOLUME, Can.GET_CAPACITY].map((type) => ({
      type: { case: 'rpc', value: { type } },
    })),
  });
  h.client.seed(resources.storageClasses, storageClass);
});
afterEach(() => h.stop());

const capacities = () => h.client.all<CSIStorageCapacity>(resources.csiStorageCapacities);
const start = (storageCapacity: boolean) => {
  h.client.seed(resources.csiDrivers, { metadata: { name: driverName }, spec: { storageCapacity } } as CSIDriver);
  void volumeCapacityController(h.context, storage.call).run();
};

it('publishes a CSIStorageCapacity per topology segment, and deletes them when their StorageClass is deleted', async () => {
  storage.answers.GetCapacity = () => ({ availableCapacity: 30n * gib, maximumVolumeSize: 20n * gib });
  start(true);
  await h.client.until(() => capacities().length === 2);
  expect(capacities()).toContainEqual(
    expect.objectContaining({
      storageClassName: 'disks',
      nodeTopology: { matchLabels: { 'example.com/rack': 'rack-a' } },
      capacity: '30Gi',
      maximumVolumeSize: '20Gi',
    }),
  );
  await h.client.delete(resources.storageClasses, { name: 'disks' });
  await h.client.until(() => capacities().length === 0);
});

it('deletes its own objects for a driver without storageCapacity, and keeps those of other provisioners', async () => {
  const made = (name: string, labels: Record<string, string>): CSIStorageCapacity => ({
    metadata: { namespace: 'kube-system', name, labels },
    storageClassName: 'disks',
  });
  h.client.seed(resources.csiStorageCapacities, made('ours', { 'csi.storage.k8s.io/managed-by': 'trimast' }));
  h.client.seed(
    resources.csiStorageCapacities,
    made('theirs', { 'csi.storage.k8s.io/managed-by': 'external-provisioner' }),
  );
  start(false);
  await h.client.until(() => capacities().length === 1);
  expect(capacities()[0]?.metadata?.name).toBe('theirs');
  expect(storage.methods).toEqual([]);
});

it('rounds a large capacity down, and leaves a small one exact', () => {
  expect(rounded(100n * gib + 12_345n)).toBe(100n * gib);
  expect(rounded(100n * gib - 1n)).toBe(99n * gib);
  expect([rounded(0n), rounded(77n)]).toEqual([0n, 77n]);
});
