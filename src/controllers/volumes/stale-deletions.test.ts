import { afterEach, beforeEach, expect, it } from 'vitest';
import type { PersistentVolume } from '../../api/generated/types/core-v1.ts';
import { type GroupVersionResource, resources } from '../../api/types.ts';
import { volumeAnnotations } from '../../api/volume-binding/facts.ts';
import {
  snapshotAnnotations,
  snapshotFinalizers,
  snapshotResources,
  type VolumeSnapshot,
  type VolumeSnapshotContent,
} from '../../api/volume-snapshots/types.ts';
import { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import { systemClock } from '../../lib/clock.ts';
import { type Faults, gatedClient } from '../testing/gated-client.ts';
import { contextFor } from '../testing/harness.ts';
import { volumeDeleter } from './provisioner/deleter.ts';
import { volumeFinalizer } from './provisioner/request.ts';
import { volumeSnapshotController } from './snapshots/controller.ts';
import { snapshotterController } from './snapshots/snapshotter.ts';
import { driverName, FakeStorage, seedNodes } from './testing/fake-storage.ts';

const { persistentVolumes: volumes, persistentVolumeClaims: claims } = resources;
const { contents, snapshots } = snapshotResources;
const deletionTimestamp = '2026-01-01T00:00:00Z';

let client: FakeApiClient;
let faults: Faults;
let leader: ReturnType<typeof contextFor>;
let storage: FakeStorage;
beforeEach(() => {
  client = new FakeApiClient(systemClock);
  faults = {};
  leader = contextFor(gatedClient(client, faults));
  storage = new FakeStorage();
  seedNodes(client, 'a');
});
afterEach(() => leader.stop());

/** Fills the cache with the current state, and withholds all later changes. */
async function freezeCache(frozen: GroupVersionResource): Promise<void> {
  await leader.context.informers.of(frozen).synced;
  faults.gate = ({ resource }, { cached }) =>
    resource === frozen.resource && cached ? new Promise(() => {}) : undefined;
}

function releasedVolume(name: string): PersistentVolume {
  return {
    metadata: { name, annotations: { [volumeAnnotations.provisionedBy]: driverName }, finalizers: [volumeFinalizer] },
    spec: {
      csi: { driver: driverName, volumeHandle: name },
      persistentVolumeReclaimPolicy: 'Delete',
      claimRef: { namespace: 'default', name, uid: `claim-${name}` },
    },
    status: { phase: 'Released' },
  };
}

const changeVolume = (change: (volume: PersistentVolume) => void) =>
  client.change<PersistentVolume>(volumes, { name: 'kept' }, change);

async function replaceVolume(): Promise<void> {
  changeVolume(({ metadata }) => void delete metadata!.finalizers);
  await client.delete(volumes, { name: 'kept' });
  client.seed(volumes, { ...releasedVolume('kept'), status: { phase: 'Bound' } } as PersistentVolume);
}

it.each<[string, () => unknown]>([
  [
    'was set to Retain',
    () => changeVolume(({ spec }) => Object.assign(spec!, { persistentVolumeReclaimPolicy: 'Retain' })),
  ],
  ['was freed for another claim', () => changeVolume(({ spec }) => void delete spec!.claimRef)],
  ['was created again under its name', replaceVolume],
  [
    'has a live claim',
    () =>
      client.seed(claims, {
        metadata: { namespace: 'default', name: 'kept', uid: 'claim-kept' },
        spec: { volumeName: 'kept' },
      } as object),
  ],
])('keeps the data of a released volume that %s, even if the cache is stale', async (_, change) => {
  for (const name of ['kept', 'unwanted']) client.seed(volumes, releasedVolume(name));
  await freezeCache(volumes);
  await change();
  void volumeDeleter(leader.context, storage.call).run();
  await client.until(() => !client.find(volumes, { name: 'unwanted' }));
  expect(storage.calls).toMatchObject([{ method: 'DeleteVolume', request: { volumeId: 'unwanted' } }]);
  expect(client.find(volumes, { name: 'kept' })?.metadata?.finalizers).toEqual([volumeFinalizer]);
});

function contentOf(name: string, metadata: VolumeSnapshotContent['metadata'] = {}): VolumeSnapshotContent {
  return {
    metadata: { name, finalizers: [snapshotFinalizers.content], ...metadata },
    spec: {
      driver: driverName,
      deletionPolicy: 'Delete',
      source: { snapshotHandle: name },
      volumeSnapshotRef: { namespace: 'default', name, uid: `snapshot-${name}` },
    },
    status: { snapshotHandle: name, readyToUse: true },
  };
}

const changeContent = (change: (content: VolumeSnapshotContent) => void) =>
  client.change<VolumeSnapshotContent>(contents, { name: 'kept' }, change);
const retainContent = () => changeContent(({ spec }) => void Object.assign(spec, { deletionPolicy: 'Retain' }));

it('keeps the data of a deleted VolumeSnapshotContent that was set to Retain while the cache is stale', async () => {
  const metadata = { deletionTimestamp, annotations: { [snapshotAnnotations.beingDeleted]: 'yes' } };
  for (const name of ['kept', 'unwanted']) client.seed(contents, contentOf(name, metadata));
  await freezeCache(contents);
  retainContent();
  void snapshotterController(leader.context, storage.call).run();
  await client.until(() => !client.find(contents, { name: 'unwanted' }));
  expect(storage.calls).toMatchObject([{ method: 'DeleteSnapshot', request: { snapshotId: 'unwanted' } }]);
});

function seedDeletedSnapshots(): void {
  for (const name of ['kept', 'unwanted']) {
    client.seed(contents, contentOf(name));
    const finalizers = [snapshotFinalizers.bound];
    client.seed<VolumeSnapshot>(snapshots, {
      metadata: { namespace: 'default', name, uid: `snapshot-${name}`, deletionTimestamp, finalizers },
      spec: { source: { volumeSnapshotContentName: name } },
    });
  }
}

const isDeleted = (name: string) => client.find(contents, { name })?.metadata?.deletionTimestamp !== undefined;

async function replaceContent(): Promise<void> {
  changeContent(({ metadata }) => void delete metadata!.finalizers);
  await client.delete(contents, { name: 'kept' });
  client.seed(contents, contentOf('other', { name: 'kept' }));
}

it.each<[string, () => unknown]>([
  ['was set to Retain', retainContent],
  ['was created again for another snapshot', replaceContent],
])(
  'keeps the VolumeSnapshotContent of a deleted snapshot if that content %s and the cache is stale',
  async (_, change) => {
    seedDeletedSnapshots();
    await freezeCache(contents);
    await change();
    void volumeSnapshotController(leader.context, storage.call).run();
    await client.until(() => isDeleted('unwanted'));
    expect(isDeleted('kept')).toBe(false);
  },
);

it('keeps the VolumeSnapshotContent of a deleted snapshot while a claim that is not yet cached restores from it', async () => {
  seedDeletedSnapshots();
  await freezeCache(claims);
  const dataSource = { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: 'kept' };
  client.seed(claims, { metadata: { namespace: 'default', name: 'copy' }, spec: { dataSource } } as object);
  void volumeSnapshotController(leader.context, storage.call).run();
  await client.until(() => isDeleted('unwanted'));
  expect(isDeleted('kept')).toBe(false);
});

/** Makes the call fail as if its node were away, after the user has rescued the data. */
function rescueDuring(method: string, rescue: () => void): void {
  seedNodes(client, 'b');
  storage.answers[method] = (request) => {
    rescue();
    return FakeStorage.refuse(14, 'the node does not respond')(request);
  };
}

it('does not repeat the deletion of a volume through another node once it is set to Retain', async () => {
  client.seed(volumes, releasedVolume('kept'));
  rescueDuring('DeleteVolume', () =>
    changeVolume(({ spec }) => Object.assign(spec!, { persistentVolumeReclaimPolicy: 'Retain' })),
  );
  void volumeDeleter(leader.context, storage.call).run();
  await client.until(() => storage.calls.length > 0);
  await client.idle();
  expect(storage.methods).toEqual(['DeleteVolume']);
});

it('does not repeat the deletion of a snapshot through another node once it is set to Retain', async () => {
  const annotations = { [snapshotAnnotations.beingDeleted]: 'yes' };
  client.seed(contents, contentOf('kept', { deletionTimestamp, annotations }));
  rescueDuring('DeleteSnapshot', retainContent);
  void snapshotterController(leader.context, storage.call).run();
  await client.until(() => storage.calls.length > 0);
  await client.idle();
  expect(storage.methods).toEqual(['DeleteSnapshot']);
});
