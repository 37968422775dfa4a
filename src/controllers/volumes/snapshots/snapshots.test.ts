import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Event, PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import { resources } from '../../../api/types.ts';
import { volumeAnnotations } from '../../../api/volume-binding/facts.ts';
import {
  snapshotAnnotations,
  snapshotFinalizers,
  snapshotNodeLabel,
  snapshotResources,
  type VolumeSnapshot,
  type VolumeSnapshotClass,
  type VolumeSnapshotContent,
} from '../../../api/volume-snapshots/types.ts';
import type { CreateSnapshotRequest, CreateVolumeRequest, ListSnapshotsRequest } from '../../../gen/csi/v1/csi_pb.ts';
import { type Harness, harness } from '../../testing/harness.ts';
import { volumeProvisionerController } from '../provisioner/controller.ts';
import { driverName, FakeStorage, seedNodes, useOwnDisks } from '../testing/fake-storage.ts';
import { volumeSnapshotController } from './controller.ts';
import { snapshotterController } from './snapshotter.ts';

let h: Harness;
let storage: FakeStorage;
beforeEach(() => {
  h = harness();
  storage = new FakeStorage();
  seedNodes(h.client, 'a', 'b');
  storage.answers.CreateSnapshot = (request) => {
    const { name, sourceVolumeId } = request as CreateSnapshotRequest;
    const snapshotId = `id of ${name}`;
    return {
      snapshot: {
        snapshotId,
        sourceVolumeId,
        sizeBytes: 3n << 30n,
        readyToUse: true,
        creationTime: timestampFromMs(0),
      },
    };
  };
  const expression = { key: 'example.com/rack', operator: 'In', values: ['b'] };
  const volume: PersistentVolume = {
    metadata: { name: 'pv' },
    spec: {
      capacity: { storage: '3Gi' },
      csi: { driver: driverName, volumeHandle: 'vol' },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [expression] }] } },
    },
  };
  const claim: PersistentVolumeClaim = {
    metadata: { namespace: 'default', name: 'data' },
    spec: { volumeName: 'pv' },
    status: { phase: 'Bound' },
  };
  useOwnDisks(h.client);
  h.client.seed(resources.persistentVolumes, volume);
  h.client.seed(resources.persistentVolumeClaims, claim);
});
afterEach(() => h.stop());

const classOf = (more: Partial<VolumeSnapshotClass> = {}): VolumeSnapshotClass => ({
  metadata: { name: 'usual', annotations: { [snapshotAnnotations.isDefaultClass]: 'true' } },
  driver: driverName,
  deletionPolicy: 'Delete',
  ...more,
});
const monday = { namespace: 'default', name: 'monday' };
const ask = (spec: Partial<VolumeSnapshot['spec']> = {}) =>
  h.client.create<VolumeSnapshot>(snapshotResources.snapshots, {
    apiVersion: 'snapshot.storage.k8s.io/v1',
    kind: 'VolumeSnapshot',
    metadata: monday,
    spec: { source: { persistentVolumeClaimName: 'data' }, ...spec },
  });
const snapshot = () => h.client.find<VolumeSnapshot>(snapshotResources.snapshots, monday);
const content = () => h.client.all<VolumeSnapshotContent>(snapshotResources.contents)[0];
const claimOf = (name: string) =>
  h.client.find<PersistentVolumeClaim>(resources.persistentVolumeClaims, { namespace: 'default', name });
const isReady = () => snapshot()?.status?.readyToUse === true;

function start(): void {
  void volumeSnapshotController(h.context, storage.call).run();
  void snapshotterController(h.context, storage.call).run();
}

it("takes a snapshot on its volume's node with the default class, and deletes it when the VolumeSnapshot is deleted", async () => {
  h.client.seed(snapshotResources.classes, classOf());
  h.client.seed(snapshotResources.classes, classOf({ metadata: { name: 'other' }, driver: 'other.example.com' }));
  start();
  const { metadata } = await ask();
  await h.client.until(isReady);
  expect(snapshot()).toMatchObject({
    spec: { volumeSnapshotClassName: 'usual' },
    status: {
      boundVolumeSnapshotContentName: `snapcontent-${metadata?.uid}`,
      creationTime: '1970-01-01T00:00:00Z',
      restoreSize: '3Gi',
    },
  });
  expect(storage.calls).toMatchObject([
    { method: 'CreateSnapshot', node: 'b', request: { name: `snapshot-${metadata?.uid}`, sourceVolumeId: 'vol' } },
  ]);
  // The claim's finalizer and the being-created annotation are removed.
  await h.client.until(() => !claimOf('data')?.metadata?.finalizers?.length);
  await h.client.until(() => !content()?.metadata?.annotations?.[snapshotAnnotations.beingCreated]);
  expect(content()?.metadata?.labels).toEqual({ [snapshotNodeLabel]: 'b' });
  await h.client.delete(snapshotResources.snapshots, monday);
  await h.client.until(() => snapshot() === undefined && content() === undefined);
  expect(storage.calls.slice(1)).toMatchObject([
    { method: 'DeleteSnapshot', node: 'b', request: { snapshotId: `id of snapshot-${metadata?.uid}` } },
  ]);
});

it("with the Retain policy, the driver's snapshot and the VolumeSnapshotContent outlive the VolumeSnapshot", async () => {
  h.client.seed(snapshotResources.classes, classOf({ deletionPolicy: 'Retain' }));
  start();
  await ask();
  await h.client.until(isReady);
  await h.client.delete(snapshotResources.snapshots, monday);
  await h.client.until(() => snapshot() === undefined);
  expect(content()?.metadata?.deletionTimestamp).toBeUndefined();
  expect(storage.methods).toEqual(['CreateSnapshot']);
});

it('reports a missing claim or class, and takes the snapshot once both exist', async () => {
  start();
  await ask({ volumeSnapshotClassName: 'nowhere', source: { persistentVolumeClaimName: 'late' } });
  const says = (message: string) => h.client.until(() => snapshot()?.status?.error?.message === message);
  await says('Failed to create snapshot content with error persistentvolumeclaim "late" not found');
  h.client.seed(resources.persistentVolumeClaims, {
    metadata: { namespace: 'default', name: 'late' },
    spec: { volumeName: 'pv' },
    status: { phase: 'Bound' },
  } as PersistentVolumeClaim);
  await says('Failed to get snapshot class with error volumesnapshotclass.snapshot.storage.k8s.io "nowhere" not found');
  expect(snapshot()?.status?.readyToUse).toBe(false);
  h.client.seed(snapshotResources.classes, classOf({ metadata: { name: 'nowhere' } }));
  await h.client.until(isReady);
  expect(snapshot()?.status?.error).toBeUndefined();
});

it('reports a driver error, and retries with the same snapshot name', async () => {
  const take = storage.answers.CreateSnapshot!;
  storage.answers.CreateSnapshot = FakeStorage.refuse(13, 'the disk is on fire');
  h.client.seed(snapshotResources.classes, classOf());
  start();
  await ask();
  await h.client.until(() => snapshot()?.status?.error !== undefined);
  expect(snapshot()?.status?.error?.message).toBe(
    'Failed to create snapshot: failed to take snapshot of the volume vol: "rpc error: code = Internal desc = the disk is on fire"',
  );
  storage.answers.CreateSnapshot = take;
  await h.client.until(isReady);
  const names = storage.calls.map(({ request }) => (request as CreateSnapshotRequest).name);
  expect(new Set(names).size).toBe(1);
});

it("keeps the source claim after CreateSnapshot timed out, and deletes the driver's snapshot with the VolumeSnapshot", async () => {
  const take = storage.answers.CreateSnapshot!;
  storage.answers.CreateSnapshot = FakeStorage.refuse(4, 'too late');
  h.client.seed(snapshotResources.classes, classOf());
  start();
  await ask();
  await h.client.until(() => snapshot()?.status?.error !== undefined);
  await h.client.delete(resources.persistentVolumeClaims, { namespace: 'default', name: 'data' });
  expect(claimOf('data')?.metadata?.finalizers).toEqual([snapshotFinalizers.claim]);
  storage.answers.CreateSnapshot = take;
  await h.client.delete(snapshotResources.snapshots, monday);
  await h.client.until(() => snapshot() === undefined && claimOf('data') === undefined);
  expect(storage.methods.slice(-2)).toEqual(['CreateSnapshot', 'DeleteSnapshot']);
});

it('finds a pre-provisioned snapshot on the node that holds it', async () => {
  storage.answers.ListSnapshots = (request) => {
    const { snapshotId } = request as ListSnapshotsRequest;
    const isThere = storage.calls.at(-1)?.node === 'b';
    return { entries: isThere ? [{ snapshot: { snapshotId, readyToUse: true, sizeBytes: 1n << 30n } }] : [] };
  };
  const old: VolumeSnapshotContent = {
    metadata: { name: 'old' },
    spec: {
      driver: driverName,
      deletionPolicy: 'Delete',
      source: { snapshotHandle: 'snap' },
      volumeSnapshotRef: { name: 'monday', namespace: 'default' },
    },
  };
  h.client.seed(snapshotResources.contents, old);
  start();
  await ask({ source: { volumeSnapshotContentName: 'old' } });
  await h.client.until(isReady);
  expect(snapshot()?.status).toMatchObject({ boundVolumeSnapshotContentName: 'old', restoreSize: '1Gi' });
  expect(content()?.metadata?.labels).toEqual({ [snapshotNodeLabel]: 'b' });
  await h.client.delete(snapshotResources.snapshots, monday);
  await h.client.until(() => content() === undefined);
  expect(storage.calls.at(-1)).toMatchObject({ method: 'DeleteSnapshot', node: 'b', request: { snapshotId: 'snap' } });
});

it('takes no snapshot for a driver that runs its own snapshotter sidecar', async () => {
  const renewTime = new Date(Date.now() + 3_600_000).toISOString();
  const lease = { holderIdentity: 'pod', renewTime, leaseDurationSeconds: 15 };
  const name = 'external-snapshotter-leader-disks-example-com';
  h.client.seed(resources.leases, { metadata: { namespace: 'storage', name }, spec: lease } as object);
  h.client.seed(snapshotResources.classes, classOf());
  start();
  await ask();
  await h.client.until(() => content() !== undefined);
  await h.client.until(() =>
    h.client.calls.some(({ verb, resource }) => verb === 'list' && resource.resource === 'leases'),
  );
  await h.client.idle();
  expect(storage.methods).toEqual([]);
});

it("restores a claim from a snapshot on the snapshot's node, once the snapshot is ready", async () => {
  storage.answers.CreateVolume = (request) => {
    const { name, volumeContentSource: contentSource } = request as CreateVolumeRequest;
    return { volume: { volumeId: `id of ${name}`, contentSource } };
  };
  const provisioner = driverName;
  h.client.seed(resources.storageClasses, {
    metadata: { name: 'late' },
    provisioner,
    volumeBindingMode: 'WaitForFirstConsumer',
  } as object);
  void volumeProvisionerController(h.context, storage.call).run();
  const copy: PersistentVolumeClaim = {
    metadata: {
      namespace: 'default',
      name: 'copy',
      annotations: { [volumeAnnotations.provisioner]: provisioner, [volumeAnnotations.selectedNode]: 'a' },
    },
    spec: {
      storageClassName: 'late',
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: '3Gi' } },
      dataSource: { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: 'monday' },
    },
  };
  await ask();
  await h.client.create(resources.persistentVolumeClaims, copy);
  const says = (text: string) => () =>
    h.client.all<Event>(resources.events).some(({ message }) => message?.includes(text));
  await h.client.until(says('snapshot "monday" is not ready to be used'));
  h.client.seed(snapshotResources.classes, classOf());
  start();
  const annotations = () => claimOf('copy')?.metadata?.annotations ?? {};
  await h.client.until(() => annotations()[volumeAnnotations.contentNode] === 'b');
  expect(annotations()[volumeAnnotations.selectedNode]).toBeUndefined();
  h.client.change<PersistentVolumeClaim>(
    resources.persistentVolumeClaims,
    { namespace: 'default', name: 'copy' },
    ({ metadata }) => {
      metadata!.annotations![volumeAnnotations.selectedNode] = 'b';
    },
  );
  const made = () => storage.calls.find(({ method }) => method === 'CreateVolume');
  await h.client.until(() => made() !== undefined);
  const snapshotId = content()?.status?.snapshotHandle;
  expect(made()).toMatchObject({ node: 'b', request: { volumeContentSource: { snapshot: { snapshotId } } } });
});
