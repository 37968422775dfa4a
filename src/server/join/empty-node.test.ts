import { expect, it } from 'vitest';
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../api/generated/types/storage-v1.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { emptyNode } from './empty-node.ts';

interface Cluster {
  readonly pods?: readonly Pod[];
  readonly attachments?: readonly VolumeAttachment[];
  readonly ready?: string;
}

/** Runs one step for node `n1`. The only claim is `default/data`, and it is bound to the volume `pv-data`. */
async function step(
  { pods = [], attachments = [], ready = 'True' }: Cluster,
  force = false,
  waitsForVolumes?: boolean,
) {
  const node: Node = { spec: { unschedulable: true }, status: { conditions: [{ type: 'Ready', status: ready }] } };
  const deleted: string[] = [];
  const client = {
    get: async (resource: unknown, { namespace, name }: { namespace?: string; name: string }) => {
      if (resource === resources.nodes) return node;
      if (`${namespace}/${name}` === 'default/data') return { spec: { volumeName: 'pv-data' } };
      throw new ApiError('NotFound', `${name} not found`);
    },
    list: async (resource: unknown) => ({ items: resource === resources.pods ? pods : attachments }),
    delete: async (_: unknown, { name }: { name: string }) => void deleted.push(name),
  } as unknown as ApiClient;
  const evict = () => Promise.reject(new Error('no pod needs an eviction'));
  return { ...(await emptyNode({ client, evict }, { node: 'n1', force, waitsForVolumes })), deleted };
}

const finishedPod = (deletionGracePeriodSeconds: number): Pod => ({
  metadata: { namespace: 'default', name: 'db', deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds },
  status: { phase: 'Succeeded' },
});

const attachment = (volume: string, nodeName = 'n1'): VolumeAttachment => ({
  metadata: { name: `csi-${volume}` },
  spec: { attacher: 'disk.test', nodeName, source: { persistentVolumeName: volume } },
});

const left = { done: true, pods: [], unmanaged: [], deleted: ['n1'] };

it('keeps the Node until its agent has confirmed the deletion of a finished pod', async () => {
  const pods = ['default/db: it has stopped, and the agent has not yet confirmed its cleanup'];
  expect(await step({ pods: [finishedPod(30)] })).toEqual({
    done: false,
    pods,
    unmanaged: [],
    isCleaningUp: true,
    deleted: [],
  });
});

it('does not wait for a finished pod that only a finalizer keeps', async () => {
  expect(await step({ pods: [finishedPod(0)] })).toEqual(left);
});

it('keeps the Node while a volume is attached to it, and reports the volume and its detach error', async () => {
  const failing = { ...attachment('pv-logs'), status: { attached: true, detachError: { message: 'no driver' } } };
  const attachments = [
    'volume pv-data: it is not detached yet (VolumeAttachment csi-pv-data)',
    'volume pv-logs: it is not detached yet (VolumeAttachment csi-pv-logs): no driver',
  ];
  const answer = await step({ attachments: [attachment('pv-data'), failing, attachment('pv-other', 'n2')] });
  expect(answer).toEqual({
    done: false,
    pods: attachments,
    attachments,
    unmanaged: [],
    isCleaningUp: true,
    deleted: [],
  });
});

it('does not wait for a DaemonSet pod or its volumes', async () => {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'DaemonSet', name: 'd', uid: 'u', controller: true }];
  const volumes = ['data', 'missing'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  const pods = [
    { metadata: { namespace: 'default', name: 'd-1', ownerReferences }, spec: { containers: [], volumes } },
  ];
  expect(await step({ pods, attachments: [attachment('pv-data')] })).toEqual(left);
  expect((await step({ pods, attachments: [attachment('pv-logs')] })).done).toBe(false);
});

it('waits for neither a cleanup nor a detach with force alone, or if the node is lost', async () => {
  const cluster = { pods: [finishedPod(30)], attachments: [attachment('pv-data')] };
  expect(await step(cluster, true)).toEqual(left);
  expect(await step({ ...cluster, ready: 'Unknown' })).toEqual(left);
});

it('waits for a cleanup and a detach with force, as long as the request asks for it', async () => {
  for (const cluster of [{ pods: [finishedPod(30)] }, { attachments: [attachment('pv-data')] }]) {
    expect(await step(cluster, true, true)).toMatchObject({ done: false, isCleaningUp: true, deleted: [] });
    expect(await step(cluster, true, false)).toEqual(left);
  }
});
