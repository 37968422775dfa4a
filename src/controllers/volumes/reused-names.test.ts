/**
 * Tests that controllers cope when an object is deleted, or replaced by one of the same name, while their cache still
 * shows the old one.
 */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { PersistentVolume, PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../api/generated/types/storage-v1.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../../api/types.ts';
import { makingFinalizer, volumeAnnotations } from '../../api/volume-binding/facts.ts';
import { snapshotFinalizers, snapshotResources, type VolumeSnapshotContent } from '../../api/volume-snapshots/types.ts';
import { type Harness, harness, ManualClock } from '../testing/harness.ts';
import { delayCache, freezeCache } from '../testing/late-cache.ts';
import { volumeAttacherController } from './attachment/attacher.ts';
import { volumeProvisionerController } from './provisioner/controller.ts';
import { volumeFinalizer } from './provisioner/request.ts';
import { volumeResizerController } from './resizer/controller.ts';
import { volumeSnapshotController } from './snapshots/controller.ts';
import { snapshotterController } from './snapshots/snapshotter.ts';
import { driverName, FakeStorage, seedNodes } from './testing/fake-storage.ts';

const { persistentVolumes: volumes, persistentVolumeClaims: claims, volumeAttachments: attachments } = resources;
const { contents, snapshots } = snapshotResources;
const key = { namespace: 'default', name: 'data' };
const deletionTimestamp = '1970-01-01T00:00:00Z';
const csi = { driver: driverName, volumeHandle: 'disk' };

let h: Harness;
let storage: FakeStorage;
beforeEach(() => {
  h = harness(new ManualClock());
  storage = new FakeStorage();
  seedNodes(h.client, 'a');
});
afterEach(() => h.stop());

const seed = (resource: GroupVersionResource, object: object) => h.client.seed(resource, object as TypedObject);

async function run(controller: typeof volumeAttacherController): Promise<void> {
  void controller(h.context, storage.call).run();
  await h.client.idle();
}

/** Leaves `old` in the cache while the API server has `next`. Resolves with `next` as it is stored. */
async function replace(resource: GroupVersionResource, old: object, next: object): Promise<TypedObject> {
  seed(resource, old);
  await freezeCache(h, resource);
  return seed(resource, next);
}

describe('the attacher', () => {
  const finalizers = ['external-attacher/disks-example-com'];
  const marked = { finalizers, annotations: { 'csi.alpha.kubernetes.io/node-id': 'id-a' } };
  const attachment = (metadata: object = {}, attached = false): VolumeAttachment => ({
    metadata: { name: 'link', uid: 'old', ...metadata },
    spec: { attacher: driverName, nodeName: 'a', source: { persistentVolumeName: 'disk' } },
    status: { attached },
  });
  const seedVolume = () => seed(volumes, { metadata: { name: 'disk' }, spec: { csi, accessModes: ['ReadWriteOnce'] } });

  it('does not attach a volume for a VolumeAttachment that is gone, because nothing would detach it', async () => {
    seedVolume();
    await replace(attachments, attachment(), attachment());
    h.client.remove(attachments, { name: 'link' });
    await run(volumeAttacherController);
    expect(storage.methods).toEqual([]);
  });

  it('does not detach for a VolumeAttachment that was replaced', async () => {
    seedVolume();
    const old = attachment({ ...marked, deletionTimestamp }, true);
    const next = await replace(attachments, old, attachment({ ...marked, uid: 'new' }, true));
    await run(volumeAttacherController);
    expect([storage.methods, h.client.all(attachments)]).toEqual([[], [next]]);
  });

  it('detaches a volume whose PersistentVolume is not in the cache, and lets the VolumeAttachment be deleted', async () => {
    await freezeCache(h, volumes);
    seedVolume();
    seed(attachments, attachment({ ...marked, deletionTimestamp }, true));
    await run(volumeAttacherController);
    expect([storage.methods, h.client.all(attachments)]).toEqual([['ControllerUnpublishVolume'], []]);
  });
});

describe('the provisioner', () => {
  const asked = { [volumeAnnotations.provisioner]: driverName };
  const claim = (metadata: object, spec: object = {}) => ({
    metadata: { ...key, uid: 'old', annotations: asked, ...metadata },
    spec: {
      storageClassName: 'disks',
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: '1Gi' } },
      ...spec,
    },
  });
  beforeEach(() => void seed(resources.storageClasses, { metadata: { name: 'disks' }, provisioner: driverName }));

  it('creates no volume for a claim that was bound meanwhile', async () => {
    await replace(claims, claim({}), claim({}, { volumeName: 'static' }));
    await run(volumeProvisionerController);
    expect(storage.methods).toEqual([]);
  });

  it('keeps the finalizer of a new claim with the same name', async () => {
    const finalizers = [makingFinalizer];
    const next = await replace(claims, claim({ finalizers, deletionTimestamp }), claim({ finalizers, uid: 'new' }));
    await run(volumeProvisionerController);
    expect(h.client.all(claims)).toEqual([next]);
  });

  it('keeps the selected node of a new claim with the same name', async () => {
    const annotations = { ...asked, [volumeAnnotations.selectedNode]: 'missing' };
    const next = await replace(claims, claim({ annotations }), claim({ annotations, uid: 'new' }));
    await run(volumeProvisionerController);
    expect(h.client.all(claims)).toEqual([next]);
  });

  it('does not delete a released volume whose attachment the cache lacks', async () => {
    await delayCache(h, attachments);
    seed(attachments, { metadata: { name: 'link' }, spec: { source: { persistentVolumeName: 'disk' } } });
    seed(volumes, {
      metadata: {
        name: 'disk',
        annotations: { [volumeAnnotations.provisionedBy]: driverName },
        finalizers: [volumeFinalizer],
      },
      spec: { csi, persistentVolumeReclaimPolicy: 'Delete' },
      status: { phase: 'Released' },
    });
    await run(volumeProvisionerController);
    expect(storage.methods).toEqual([]);
  });
});

it('the resizer does not record the new size on a claim and a volume that were replaced during the resize', async () => {
  const capacity = { storage: '1Gi' };
  const volume = (uid: string) => ({ metadata: { name: 'disk', uid }, spec: { csi, capacity } });
  const claim = (uid: string, size: string) => ({
    metadata: { ...key, uid },
    spec: { volumeName: 'disk', resources: { requests: { storage: size } } },
    status: { phase: 'Bound', capacity },
  });
  seed(volumes, volume('old'));
  seed(claims, claim('old', '5Gi'));
  storage.answers.ControllerExpandVolume = () => {
    seed(volumes, volume('new'));
    seed(claims, claim('new', '1Gi'));
    return {};
  };
  await run(volumeResizerController);
  expect(storage.methods).toEqual(['ControllerExpandVolume']);
  expect(h.client.find<PersistentVolumeClaim>(claims, key)?.status?.capacity).toEqual(capacity);
  expect(h.client.all<PersistentVolume>(volumes)[0]?.spec?.capacity).toEqual(capacity);
});

describe('snapshots', () => {
  const finalizers = [snapshotFinalizers.source, snapshotFinalizers.bound];
  const snapshot = (metadata: object) => ({
    metadata: { ...key, uid: 'old', finalizers, ...metadata },
    spec: { source: { volumeSnapshotContentName: 'content' } },
  });
  const content = (volumeSnapshotRef: object, uid = 'content', snapshotHandle = 'first') => ({
    metadata: { name: 'content', uid, finalizers: [snapshotFinalizers.content] },
    spec: { driver: driverName, deletionPolicy: 'Delete', source: { snapshotHandle }, volumeSnapshotRef },
  });
  const stored = () => h.client.find<VolumeSnapshotContent>(contents, { name: 'content' });

  it('a new snapshot with the same name keeps its finalizers', async () => {
    const next = await replace(snapshots, snapshot({ deletionTimestamp }), snapshot({ uid: 'new' }));
    await run(volumeSnapshotController);
    expect(h.client.all(snapshots)).toEqual([next]);
  });

  it('deleting a snapshot also deletes its VolumeSnapshotContent, even if that is not cached', async () => {
    await freezeCache(h, contents);
    seed(contents, content({ ...key, uid: 'old' }));
    seed(snapshots, snapshot({ deletionTimestamp }));
    await run(volumeSnapshotController);
    expect(stored()?.metadata?.deletionTimestamp).toBeDefined();
  });

  it('a snapshot does not bind to a VolumeSnapshotContent that was bound to another snapshot meanwhile', async () => {
    const next = await replace(contents, content(key), content({ ...key, name: 'other', uid: 'other' }));
    seed(snapshots, snapshot({}));
    await run(volumeSnapshotController);
    expect(stored()).toEqual(next);
  });

  it('a restored VolumeSnapshotContent that already has its finalizer does not get a second one', async () => {
    seed(contents, content(key));
    seed(snapshots, snapshot({}));
    await run(volumeSnapshotController);
    expect([stored()?.spec.volumeSnapshotRef.uid, stored()?.metadata?.finalizers]).toEqual([
      'old',
      [snapshotFinalizers.content],
    ]);
  });

  it('a new VolumeSnapshotContent with the same name does not get the snapshot handle of the old one', async () => {
    storage.answers.ListSnapshots = () => ({ entries: [{ snapshot: { snapshotId: 'first', readyToUse: true } }] });
    const next = await replace(contents, content(key), content(key, 'new', 'second'));
    await run(snapshotterController);
    expect([storage.methods, stored()]).toEqual([['ListSnapshots'], next]);
  });
});
