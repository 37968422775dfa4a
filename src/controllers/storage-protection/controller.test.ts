import { afterEach, beforeEach, expect, it } from 'vitest';
import type { PersistentVolume, PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { type Harness, harness, ManualClock } from '../testing/harness.ts';
import { freezeCache } from '../testing/late-cache.ts';
import { type PodOptions, podOf } from '../testing/objects.ts';
import { ephemeralVolumeController } from '../volumes/ephemeral/controller.ts';
import { storageProtectionController } from './controller.ts';

const { persistentVolumes: volumes, persistentVolumeClaims: claims, volumeAttachments: attachments, pods } = resources;
const key = { namespace: 'default', name: 'web-data' };
const deletionTimestamp = '1970-01-01T00:00:00Z';

let clock: ManualClock;
let h: Harness;
beforeEach(() => {
  clock = new ManualClock();
  h = harness(clock);
});
afterEach(() => h.stop());

async function run(controller = storageProtectionController): Promise<void> {
  void controller(h.context).run();
  await h.client.idle(5);
}

const mounting = { persistentVolumeClaim: { claimName: key.name } };
const ephemeral = { ephemeral: { volumeClaimTemplate: { spec: {} } } };

function user(source: object, options: PodOptions = { node: 'a' }, metadata = {}): Pod {
  const pod = podOf({ name: 'web', ...options });
  const spec = { ...pod.spec!, volumes: [{ name: 'data', ...source }] };
  return { ...pod, metadata: { ...pod.metadata, ...metadata }, spec };
}

function seedDeletedClaim(ownerUid = 'uid-web'): void {
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name: 'web', uid: ownerUid, controller: true }];
  const finalizers = ['kubernetes.io/pvc-protection'];
  h.client.seed(claims, { metadata: { ...key, deletionTimestamp, finalizers, ownerReferences } });
}

const stopped = { deletionTimestamp, deletionGracePeriodSeconds: 0 };

it.each<[string, Pod, boolean]>([
  ['a running pod', user(mounting), true],
  ['a finished pod', user(mounting, { node: 'a', phase: 'Failed' }), true],
  ['a pod that is stopping', user(mounting, { node: 'a', deleting: true }), true],
  ['a pod without a node', user(mounting, {}), false],
  ['a pod of another namespace', user(mounting, { node: 'a' }, { namespace: 'other' }), false],
  ['a pod with another volume', user({ emptyDir: {} }), false],
  ['the pod whose ephemeral volume it is', user(ephemeral), true],
  ['the stopped pod whose ephemeral volume it is', user(ephemeral, { node: 'a' }, stopped), false],
  ['a later pod with an ephemeral volume of that name', user(ephemeral, { node: 'a' }, { uid: 'later' }), false],
])('decides whether to keep a deleted claim when the pod cache lacks %s', async (_, pod, isKept) => {
  await freezeCache(h, pods);
  h.client.seed(pods, pod);
  seedDeletedClaim();
  await run();
  expect(h.client.all(claims)).toHaveLength(Number(isKept));
});

it("removes a claim's finalizer when a relist shows that its pod was replaced by one that does not mount it", async () => {
  h.client.seed(pods, user(mounting));
  seedDeletedClaim();
  await run();
  h.client.holdWatches(pods);
  h.client.seed(pods, user({ emptyDir: {} }, { node: 'a' }, { uid: 'later' }));
  h.client.compact();
  for (let step = 0; step < 3; step++) {
    await h.client.idle(5);
    clock.advance(5_000);
  }
  expect(h.client.all(claims)).toEqual([]);
});

it.each(['list', 'update'])(
  'keeps a deleted claim while %s requests fail, and removes it on a later retry',
  async (failing) => {
    await h.context.informers.of(pods).synced;
    await run();
    h.client.intercept = ({ verb }) => {
      if (verb === failing) throw new ApiError('ServiceUnavailable', 'no leader');
    };
    seedDeletedClaim();
    await h.client.idle(5);
    expect(h.client.all(claims)).toHaveLength(1);
    h.client.intercept = undefined;
    clock.advance(5_000);
    await h.client.idle(5);
    expect(h.client.all(claims)).toEqual([]);
  },
);

it.each([
  [claims, key, 'kubernetes.io/pvc-protection'],
  [volumes, { name: 'disk' }, 'kubernetes.io/pv-protection'],
])('restores the finalizer that "kubectl replace" dropped (case %#)', async (resource, metadata, finalizer) => {
  h.client.seed(resource, { metadata });
  await run();
  expect(h.client.find(resource, metadata)?.metadata?.finalizers).toEqual([finalizer]);
});

function seedDeletedVolume(phase: string): void {
  h.client.seed<PersistentVolume>(volumes, {
    metadata: { name: 'disk', deletionTimestamp, finalizers: ['kubernetes.io/pv-protection'] },
    spec: { claimRef: { ...key, uid: 'claim' } },
    status: { phase },
  });
}

it.each([
  ['Bound', undefined, true],
  ['Released', undefined, false],
  ['Available', 'claim', true],
  ['Available', 'another', false],
])(
  'decides whether to keep a deleted volume in phase %s (UID of the claim that names it: %s)',
  async (phase, uid, isKept) => {
    if (uid) h.client.seed<PersistentVolumeClaim>(claims, { metadata: { ...key, uid }, spec: { volumeName: 'disk' } });
    seedDeletedVolume(phase);
    await run();
    expect(h.client.all(volumes)).toHaveLength(Number(isKept));
  },
);

it('keeps a deleted volume until it is detached, because detaching needs its handle', async () => {
  const metadata = { name: 'link', finalizers: ['external-attacher/disks'] };
  h.client.seed(attachments, { metadata, spec: { source: { persistentVolumeName: 'disk' } } } as object);
  seedDeletedVolume('Released');
  await run();
  expect(h.client.all(volumes)).toHaveLength(1);
  h.client.remove(attachments, metadata);
  await h.client.idle(5);
  expect(h.client.all(volumes)).toEqual([]);
});

it.each<[string, Pod, string | undefined, string[]]>([
  ['is created for a new pod', user(ephemeral), undefined, ['uid-web']],
  ['is not created for a deleted pod', user(ephemeral, { deleting: true }), undefined, []],
  ['is not created if another owner has a claim of that name', user(ephemeral), 'earlier', ['earlier']],
  [
    'is created if only another namespace has a claim of that name',
    user(ephemeral, {}, { namespace: 'other' }),
    'earlier',
    ['earlier', 'uid-web'],
  ],
])('an ephemeral claim %s', async (_, pod, otherOwner, owners) => {
  if (otherOwner) seedDeletedClaim(otherOwner);
  h.client.seed(pods, pod);
  await run(ephemeralVolumeController);
  expect(h.client.all(claims).map(({ metadata }) => metadata?.ownerReferences?.[0]?.uid)).toEqual(owners);
});
