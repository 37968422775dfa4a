import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Event, PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import { resources } from '../../../api/types.ts';
import { type Harness, harness } from '../../testing/harness.ts';
import { driverName, FakeStorage, seedNodes } from '../testing/fake-storage.ts';
import { volumeResizerController } from './controller.ts';

let h: Harness;
let storage: FakeStorage;
beforeEach(() => {
  h = harness();
  storage = new FakeStorage();
  seedNodes(h.client, 'a');
  const volume: PersistentVolume = {
    metadata: { name: 'pv' },
    spec: { capacity: { storage: '1Gi' }, csi: { driver: driverName, volumeHandle: 'vol' } },
  };
  const claim: PersistentVolumeClaim = {
    metadata: { namespace: 'default', name: 'data' },
    spec: { volumeName: 'pv', resources: { requests: { storage: '3Gi' } } },
    status: { phase: 'Bound', capacity: { storage: '1Gi' } },
  };
  h.client.seed(resources.persistentVolumes, volume);
  h.client.seed(resources.persistentVolumeClaims, claim);
});
afterEach(() => h.stop());

const status = () => h.client.all<PersistentVolumeClaim>(resources.persistentVolumeClaims)[0]?.status;
const start = () => void volumeResizerController(h.context, storage.call).run();

it('expands a volume, and leaves the file system resize pending for the node', async () => {
  storage.answers.ControllerExpandVolume = () => ({ capacityBytes: 3n << 30n, nodeExpansionRequired: true });
  start();
  await h.client.until(() => status()?.conditions?.[0]?.type === 'FileSystemResizePending');
  expect(status()).toMatchObject({
    capacity: { storage: '1Gi' },
    allocatedResources: { storage: '3Gi' },
    allocatedResourceStatuses: { storage: 'NodeResizePending' },
  });
  const [volume] = h.client.all<PersistentVolume>(resources.persistentVolumes);
  expect(volume?.spec?.capacity).toEqual({ storage: '3Gi' });
  expect(storage.methods).toEqual(['ControllerExpandVolume']);
});

it('completes immediately if no node expansion is required', async () => {
  storage.answers.ControllerExpandVolume = () => ({ capacityBytes: 3n << 30n });
  start();
  await h.client.until(() => status()?.capacity?.storage === '3Gi');
  expect(status()).toEqual({ phase: 'Bound', capacity: { storage: '3Gi' }, allocatedResources: { storage: '3Gi' } });
});

it('reports an infeasible size, and retries after the claim requests less', async () => {
  storage.answers.ControllerExpandVolume = FakeStorage.refuse(11, 'at most 2 GiB');
  start();
  await h.client.until(() => status()?.allocatedResourceStatuses?.storage === 'ControllerResizeInfeasible');
  const events = () => h.client.all<Event>(resources.events).map(({ message }) => message);
  await h.client.until(() =>
    events().includes('resize volume "pv" failed: rpc error: code = OutOfRange desc = at most 2 GiB'),
  );
  storage.answers.ControllerExpandVolume = () => ({ capacityBytes: 2n << 30n });
  h.client.change<PersistentVolumeClaim>(
    resources.persistentVolumeClaims,
    { namespace: 'default', name: 'data' },
    (one) => {
      one.spec!.resources = { requests: { storage: '2Gi' } };
    },
  );
  await h.client.until(() => status()?.capacity?.storage === '2Gi');
  expect(storage.methods).toHaveLength(2);
});
