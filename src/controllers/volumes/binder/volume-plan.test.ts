import { expect, it } from 'vitest';
import type { PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import { planVolume } from './volume-plan.ts';

const claimRef = { namespace: 'default', name: 'data', uid: 'u1' };
const claimOn = (volumeName?: string): PersistentVolumeClaim => ({
  metadata: { name: 'data', uid: 'u1' },
  spec: volumeName === undefined ? {} : { volumeName },
});

function volume(
  spec: PersistentVolume['spec'] = {},
  annotations: Record<string, string> = {},
  phase = 'Bound',
): PersistentVolume {
  return { metadata: { name: 'v', annotations }, spec, status: { phase } };
}

it('a volume is Available while its claimRef has no UID, and Bound once that claim names it', () => {
  expect(planVolume(volume(), undefined)).toEqual({ phase: 'Available' });
  expect(planVolume(volume({ claimRef: { namespace: 'default', name: 'data' } }), undefined).phase).toBe('Available');
  expect(planVolume(volume({ claimRef }), claimOn('v'))).toEqual({ phase: 'Bound' });
  expect(planVolume(volume({ claimRef }), claimOn())).toEqual({});
});

it.each([
  ['Retain', {}, 'Released', undefined],
  ['Recycle', {}, 'Failed', 'No recycler plugin found for the volume!'],
  ['Delete', {}, 'Failed', 'error getting deleter volume plugin for volume "v": no deletable volume plugin matched'],
  ['Delete', { 'pv.kubernetes.io/provisioned-by': 'disks.example.com' }, 'Released', undefined],
])(
  'a volume with reclaim policy %s and annotations %o gets the expected phase and event when its claim is gone',
  (persistentVolumeReclaimPolicy, annotations, phase, message) => {
    const plan = planVolume(volume({ claimRef, persistentVolumeReclaimPolicy }, annotations), undefined);
    expect(plan.phase).toBe(phase);
    expect(plan.event?.message).toBe(message);
  },
);

it('a volume is not released while a node still mounts it for a deleted pod', () => {
  expect(planVolume(volume({ claimRef }), undefined, true)).toEqual({});
  expect(planVolume(volume({ claimRef }), undefined, false)).toEqual({ phase: 'Released' });
});

it('a volume that is already Failed is left unchanged', () => {
  const failed = volume({ claimRef, persistentVolumeReclaimPolicy: 'Recycle' }, {}, 'Failed');
  expect(planVolume(failed, undefined)).toEqual({});
});

it("a volume is unbound when its claim gets another volume, but keeps a user's reservation", () => {
  const given = volume({ claimRef }, { 'pv.kubernetes.io/bound-by-controller': 'yes', mine: 'kept' });
  const { unbound } = planVolume(given, claimOn('other'));
  expect(unbound?.spec?.claimRef).toBeUndefined();
  expect(unbound?.metadata?.annotations).toEqual({ mine: 'kept' });
  const reserved = planVolume(volume({ claimRef }), claimOn('other')).unbound;
  expect(reserved?.spec?.claimRef).toEqual({ namespace: 'default', name: 'data' });
});
