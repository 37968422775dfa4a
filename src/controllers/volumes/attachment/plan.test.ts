import { expect, it } from 'vitest';
import type { Node, PersistentVolume, Pod } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { type AttachmentWorld, forceAfterMs, planAttachments } from './plan.ts';

const volume = (...accessModes: string[]): PersistentVolume => ({
  metadata: { name: 'pv' },
  spec: { accessModes, csi: { driver: 'd', volumeHandle: 'vol' } },
});
const pod = (nodeName: string, phase = 'Running'): Pod => ({
  metadata: { name: `on-${nodeName}` },
  spec: { nodeName, containers: [] },
  status: { phase },
});
const attachment = (nodeName: string): VolumeAttachment => ({
  metadata: { name: nodeName },
  spec: { attacher: 'd', nodeName, source: { persistentVolumeName: 'pv' } },
});
const node = (more: Partial<Node> = {}, isReady = true): Node => ({
  status: { conditions: [{ type: 'Ready', status: isReady ? 'True' : 'Unknown' }] },
  ...more,
});
const using = (isReady: boolean): Node => {
  const { status } = node({}, isReady);
  return { status: { ...status, volumesInUse: ['kubernetes.io/csi/d^vol'] } };
};

function outcome(one: PersistentVolume, world: Partial<AttachmentWorld>): string {
  const defaults = { pods: [], attachments: [], node: () => node(), nowMs: 1e9, unwantedSinceMs: () => undefined };
  const { attach, detach, blocked, lookAgainMs } = planAttachments(one, { ...defaults, ...world });
  const parts = [
    ...attach.map(({ spec }) => `attach ${spec.nodeName}`),
    ...detach.map(({ spec }) => `detach ${spec.nodeName}`),
    ...blocked.map(({ metadata }) => `blocked ${metadata?.name}`),
    ...(lookAgainMs === undefined ? [] : [`again in ${lookAgainMs / 1000} s`]),
  ];
  return parts.join(', ');
}

it('attaches a ReadWriteMany volume to every node with an unfinished pod, and a ReadWriteOnce volume to only one', () => {
  const pods = [pod('a'), pod('b'), pod('c', 'Succeeded')];
  expect(outcome(volume('ReadWriteMany'), { pods })).toBe('attach a, attach b');
  expect(outcome(volume('ReadWriteOnce'), { pods })).toBe('attach a, blocked on-b');
  expect(outcome(volume('ReadWriteOnce'), { pods: [pod('b')], attachments: [attachment('a')] })).toBe(
    'detach a, blocked on-b',
  );
  expect(outcome(volume('ReadWriteOnce'), { pods: [pod('a')], attachments: [attachment('a')] })).toBe('');
});

it('waits for a node to release the volume, unless the node is deleted, out of service or unready for too long', () => {
  const left = (world: Partial<AttachmentWorld>) => outcome(volume(), { attachments: [attachment('a')], ...world });
  expect(left({})).toBe('detach a');
  expect(left({ node: () => using(true), unwantedSinceMs: () => 0 })).toBe('again in 360 s');
  expect(left({ node: () => using(false), unwantedSinceMs: () => 1e9 - 60_000 })).toBe('again in 300 s');
  expect(left({ node: () => using(false), unwantedSinceMs: () => 1e9 - forceAfterMs })).toBe('detach a');
  expect(left({ node: () => undefined })).toBe('detach a');
  const taints = [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }];
  expect(left({ node: () => ({ ...using(false), spec: { taints } }) })).toBe('detach a');
});
