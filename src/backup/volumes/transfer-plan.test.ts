import { expect, test } from 'vitest';
import { localVolumeOf } from './local-volume.ts';
import { claim, node, pod, volume } from './testing/objects.ts';
import { obstacleOf, replacementOf, type TransferFacts } from './transfer-plan.ts';

const status = {
  phase: 'Copying',
  claimUid: 'uid-a',
  source: { node: 'n1', volumeId: 'id-a' },
  bytes: 2 ** 30,
} as const;
const transfer = { metadata: { uid: 'new' }, spec: { namespace: 'shop', claim: 'a', node: 'n2' }, status };
const facts: TransferFacts = {
  transfer,
  claim: claim('a'),
  volume: volume('a', 'n1'),
  storageClass: undefined,
  pods: [],
  node,
};

test.each<[string, Partial<TransferFacts>]>([
  ['canceled', { transfer: { ...transfer, metadata: { deletionTimestamp: 'now' } } }],
  ['does not exist', { claim: claim('b') }],
  ['not a local volume of this claim', { volume: volume('b', 'n1') }],
  ['another volume', { volume: undefined }],
  ['expanded', { transfer: { ...transfer, status: { ...status, bytes: 1 } } }],
  ['"n2" is not ready', { node: (name) => (name === 'n1' ? node(name) : undefined) }],
  ['which has the volume', { node: (name) => (name === 'n2' ? node(name) : undefined) }],
  ['no controller', { pods: [pod('a')] }],
])('a move stops with the reason: %s', (words, change) => {
  expect(obstacleOf(facts)).toBeUndefined();
  expect(obstacleOf({ ...facts, ...change })).toContain(words);
});

test('the replacement volume keeps the name, is on the new node, and has the Retain policy if there is no class', () => {
  const replacement = replacementOf(facts);
  expect(replacement.metadata?.name).toBe('pv-a');
  expect(localVolumeOf(claim('a'), replacement)).toEqual({ node: 'n2', volumeId: 'new', bytes: 2 ** 30 });
  expect(replacementOf({ ...facts, volume: undefined }).spec?.persistentVolumeReclaimPolicy).toBe('Retain');
});
