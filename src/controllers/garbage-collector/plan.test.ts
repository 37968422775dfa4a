import { expect, it } from 'vitest';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import { type OwnerState, planGarbage } from './plan.ts';

const reference = (uid: string, blockOwnerDeletion = false): OwnerReference => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  name: uid,
  uid,
  blockOwnerDeletion,
});
const object = (metadata: object = {}): TypedObject => ({ metadata: { name: 'o', uid: 'o', ...metadata } });
const deleting = (...finalizers: string[]) => object({ deletionTimestamp: '2026-01-01T00:00:00Z', finalizers });
const dependent = (blocking: boolean, metadata: object = {}) =>
  object({ name: 'd', uid: 'd', ownerReferences: [reference('o', blocking)], ...metadata });
const owners = (...states: OwnerState[]) =>
  states.map((state, index) => ({ reference: reference(`owner-${index}`), state }));

it.each([
  ['no owners', object(), owners(), [], { type: 'none' }],
  ['a living owner', object(), owners('solid'), [], { type: 'none' }],
  ['an absent owner', object(), owners('absent'), [], { type: 'delete', propagationPolicy: 'Background' }],
  ['two absent owners', object(), owners('absent', 'absent'), [], { type: 'delete', propagationPolicy: 'Background' }],
  ['an absent and a living owner', object(), owners('absent', 'solid'), [], { type: 'drop-owners', uids: ['owner-0'] }],
  [
    'an absent owner and one of an unknown kind',
    object(),
    owners('absent', 'unknown'),
    [],
    { type: 'drop-owners', uids: ['owner-0'] },
  ],
  ['only an owner of an unknown kind', object(), owners('unknown'), [], { type: 'none' }],
  ['an owner that waits for it', object(), owners('waiting'), [], { type: 'delete', propagationPolicy: 'Background' }],
  [
    'an owner that waits, and dependents',
    object(),
    owners('waiting'),
    [dependent(true)],
    { type: 'delete', propagationPolicy: 'Foreground' },
  ],
  [
    'an owner that waits, and a dependent that waits: a circle',
    object(),
    [{ reference: reference('owner-0', true), state: 'waiting' as const }],
    [dependent(true, { deletionTimestamp: 'x', finalizers: ['foregroundDeletion'] })],
    { type: 'unblock-owners', uids: ['owner-0'] },
  ],
  [
    'a circle that has been cut',
    object(),
    owners('waiting'),
    [dependent(true, { deletionTimestamp: 'x', finalizers: ['foregroundDeletion'] })],
    { type: 'delete', propagationPolicy: 'Foreground' },
  ],
  [
    'an owner that waits and a living one',
    object(),
    owners('waiting', 'solid'),
    [],
    { type: 'drop-owners', uids: ['owner-0'] },
  ],
  ['being deleted, no finalizer of ours', deleting('other'), owners('absent'), [], { type: 'none' }],
  [
    'foreground, nothing left',
    deleting('foregroundDeletion'),
    owners(),
    [],
    { type: 'remove-finalizer', finalizer: 'foregroundDeletion' },
  ],
  [
    'foreground, only dependents that do not block',
    deleting('foregroundDeletion'),
    owners(),
    [dependent(false)],
    { type: 'remove-finalizer', finalizer: 'foregroundDeletion' },
  ],
  [
    'foreground, a dependent that blocks',
    deleting('foregroundDeletion'),
    owners(),
    [dependent(true)],
    { type: 'visit-dependents', dependents: [dependent(true)] },
  ],
  [
    'foreground, a blocking dependent that is going already',
    deleting('foregroundDeletion'),
    owners(),
    [dependent(true, { deletionTimestamp: 'x' })],
    { type: 'visit-dependents', dependents: [] },
  ],
  [
    'orphaning, dependents left',
    deleting('orphan'),
    owners(),
    [dependent(true)],
    { type: 'orphan-dependents', dependents: [dependent(true)] },
  ],
  ['orphaning, none left', deleting('orphan'), owners(), [], { type: 'remove-finalizer', finalizer: 'orphan' }],
] as const)('plans the action for an object with %s', (_, it, itsOwners, dependents, expected) => {
  expect(planGarbage({ object: it, owners: itsOwners, dependents: [...dependents] })).toEqual(expected);
});

/** Plans the foreground deletion of a bound pod that owns and mounts a terminating claim, with the given changes. */
function planPodWithClaim({ claim = {}, owner = {}, spec = {} }) {
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'd' } }];
  const pod = { ...deleting('foregroundDeletion'), spec: { nodeName: 'n1', volumes, ...spec } };
  const owned = dependent(true, {
    deletionTimestamp: '2026-01-01T00:00:00Z',
    finalizers: ['kubernetes.io/pvc-protection'],
    ownerReferences: [{ ...reference('o', true), kind: 'Pod', ...owner }],
    ...claim,
  });
  return planGarbage({ object: pod, owners: [], dependents: [owned] }).type;
}

it('does not let a pod wait for a terminating claim that it owns and mounts', () => {
  expect(planPodWithClaim({})).toBe('remove-finalizer');
});

it.each([
  ['the claim is not terminating', { claim: { deletionTimestamp: undefined } }],
  ['another finalizer holds the claim', { claim: { finalizers: ['example.com/archive'] } }],
  ['the owner is not a pod', { owner: { kind: 'Database' } }],
  ['the owner is a Pod of another API group', { owner: { apiVersion: 'example.com/v1' } }],
  ['the pod is not bound', { spec: { nodeName: undefined } }],
  ['the pod mounts another claim', { claim: { name: 'other' } }],
])('lets an owner wait for its claim if %s', (_, changes) => {
  expect(planPodWithClaim(changes)).toBe('visit-dependents');
});
