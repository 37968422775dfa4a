import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Event, Node, PersistentVolume, Pod } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { type GroupVersionResource, resources } from '../../../api/types.ts';
import { ManualClock } from '../../../lib/clock.ts';
import { recordAnnotation, recordOf } from '../../../volume-lease/record.ts';
import { leasedCondition, leaseMs, marginMs } from '../../../volume-lease/terms.ts';
import { type Harness, harness } from '../../testing/harness.ts';
import { nodeOf } from '../../testing/objects.ts';
import { volumeTakeoverController } from './controller.ts';

let h: Harness;
let clock: ManualClock;

function seedPod(name: string, isLeased: boolean): void {
  const volume: PersistentVolume = {
    metadata: { name: `pv-${name}` },
    spec: { claimRef: { namespace: 'default', name }, csi: { driver: 'd', volumeHandle: name } },
  };
  h.client.seed(resources.persistentVolumes, volume);
  const pod: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'default', name, uid: name },
    spec: { nodeName: 'a', containers: [], volumes: [{ name: 'x', persistentVolumeClaim: { claimName: name } }] },
    status: { phase: 'Running', conditions: isLeased ? [{ type: leasedCondition, status: 'True' }] : [] },
  };
  h.client.seed(resources.pods, pod);
  const spec = { attacher: 'd', nodeName: 'a', source: { persistentVolumeName: `pv-${name}` } };
  h.client.seed<VolumeAttachment>(resources.volumeAttachments, { metadata: { name: `to-${name}` }, spec });
}

beforeEach(() => {
  clock = new ManualClock(1_000_000);
  h = harness(clock);
  for (const name of ['a', 'b']) h.client.seed(resources.nodes, nodeOf(name));
  seedPod('moving', true);
  seedPod('staying', false);
  void volumeTakeoverController(h.context).run();
});
afterEach(() => h.stop());

const names = (resource: GroupVersionResource) => h.client.all(resource).map(({ metadata }) => metadata?.name);
const record = () => recordOf(h.client.find<Node>(resources.nodes, { name: 'a' })!);
const lose = (...lost: string[]) => {
  for (const name of lost)
    h.client.change<Node>(resources.nodes, { name }, (node) => {
      node.status = { conditions: [{ type: 'Ready', status: 'Unknown' }] };
    });
};

it('takes movable volumes from a lost node after its lease has expired, and records events', async () => {
  await h.client.idle();
  expect(record().state).toBe('open');
  lose('a');
  await h.client.until(() => record().state === 'revoked');
  await h.client.idle();
  clock.advance(leaseMs + marginMs - 100);
  await h.client.idle();
  expect(names(resources.pods)).toEqual(['moving', 'staying']);
  const messages = h.client
    .all<Event>(resources.events)
    .map(({ involvedObject, message }) => [involvedObject.name, message]);
  const moves =
    'Node a is not responding: its pods with volume pv-moving will be replaced at 00:17:08 UTC, when its volume lease expires.';
  for (const about of ['a', 'moving', 'pv-moving']) expect(messages).toContainEqual([about, moves]);
  expect(messages).toContainEqual([
    'staying',
    expect.stringContaining('volume pv-staying stays there at least until the node responds'),
  ]);
  clock.advance(1_000);
  await h.client.until(() => record().state === 'free');
  await h.client.until(() => names(resources.pods).length === 1);
  await h.client.until(() => names(resources.volumeAttachments).length === 1);
  clock.advance(10_000);
  await h.client.until(() => record().state === 'open');
  expect(names(resources.pods)).toEqual(['staying']);
  expect(names(resources.volumeAttachments)).toEqual(['to-staying']);
  expect(record().epoch).not.toBe('uid-a');
});

it('a new leader restarts the wait for a revoked volume lease to expire', async () => {
  lose('a');
  await h.client.until(() => record().state === 'revoked');
  await h.client.idle();
  clock.advance(leaseMs);
  h.stop();
  const { client } = h;
  const next = harness(clock);
  for (const kind of [resources.nodes, resources.pods, resources.persistentVolumes, resources.volumeAttachments])
    for (const object of client.all(kind)) next.client.seed(kind, object);
  h = next;
  void volumeTakeoverController(h.context).run();
  await h.client.idle();
  clock.advance(leaseMs + marginMs - 1_000);
  await h.client.idle();
  expect(record().state).toBe('revoked');
  clock.advance(1_000);
  await h.client.until(() => record().state === 'free');
});

it('does not revoke a volume lease while no node is Ready', async () => {
  lose('a', 'b');
  await h.client.idle();
  expect(record().state).toBe('open');
  h.client.change<Node>(resources.nodes, { name: 'b' }, (node) => {
    node.status = { conditions: [{ type: 'Ready', status: 'True' }] };
  });
  await h.client.until(() => record().state === 'revoked');
});

it('a Ready node with a revoked volume lease is not reported as unresponsive, and gets no event without a movable volume', async () => {
  await h.client.idle();
  for (const name of ['a', 'b'])
    h.client.change<Node>(resources.nodes, { name }, (node) => {
      node.metadata!.annotations = { [recordAnnotation]: JSON.stringify({ epoch: 'earlier', state: 'revoked' }) };
    });
  await h.client.until(() => names(resources.events).length >= 3);
  await h.client.idle();
  expect([...new Set(h.client.all<Event>(resources.events).map(({ message }) => message))]).toEqual([
    'The volume lease of node a was revoked: its pods with volume pv-moving will be replaced at 00:17:08 UTC, when the lease expires.',
  ]);
});
