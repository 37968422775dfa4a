/** Tests when volumes are attached and detached, including across leader changes. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Node } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { reportedAnnotation } from '../../../api/kinds/node/reporting-session.ts';
import { resources } from '../../../api/types.ts';
import { volumeInUse } from '../../../api/volume-binding/attachment.ts';
import { FakeApiClient } from '../../../client/testing/fake-api-client.ts';
import { contextFor, ManualClock } from '../../testing/harness.ts';
import { nodeOf, podOf } from '../../testing/objects.ts';
import { attachedVolumesController } from './attached-volumes.ts';
import { volumeAttachmentController } from './controller.ts';
import { waitAnnotation } from './saved-waits.ts';

const csi = { driver: 'disks.example.com', volumeHandle: 'disk' };
const attachments = resources.volumeAttachments;

let clock: ManualClock;
let client: FakeApiClient;
let stop = () => {};
beforeEach(() => {
  clock = new ManualClock();
  client = new FakeApiClient(clock);
  seedVolume('ReadWriteOnce');
});
afterEach(() => stop());

async function lead(controller = volumeAttachmentController): Promise<void> {
  stop();
  const leader = contextFor(client, clock);
  stop = leader.stop;
  void controller(leader.context).run();
  await client.idle(5);
}

async function pass(minutes: number): Promise<void> {
  for (let step = 0; step < minutes * 4; step++) {
    clock.advance(15_000);
    await client.idle(3);
  }
}

function seedVolume(mode: string): void {
  const spec = { csi, accessModes: [mode], claimRef: { namespace: 'default', name: 'data' } };
  client.seed(resources.persistentVolumes, { metadata: { name: 'disk' }, spec, status: { phase: 'Bound' } } as object);
}

function seedPod(node: string, phase = 'Running'): void {
  const pod = podOf({ name: node, node, phase });
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }];
  client.seed(resources.pods, { ...pod, spec: { ...pod.spec!, volumes } });
}

function seedAttachment(annotations: Record<string, string> = {}): void {
  client.seed<VolumeAttachment>(attachments, {
    metadata: { name: 'link', annotations },
    spec: { attacher: csi.driver, nodeName: 'a', source: { persistentVolumeName: 'disk' } },
    status: { attached: true },
  });
}

function mountOn(ready: 'True' | 'Unknown', spec: Node['spec'] = {}): void {
  const node = nodeOf('a', ready);
  client.seed(resources.nodes, { ...node, spec, status: { ...node.status, volumesInUse: [volumeInUse(csi)] } });
}

const nodes = () => client.all<VolumeAttachment>(attachments).map(({ spec }) => spec.nodeName);
const outOfService = { taints: [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }] };

it.each<[string, () => void, number, string[]]>([
  ['has unmounted it', () => client.seed(resources.nodes, nodeOf('a')), 0, ['b']],
  ['was deleted before this leader began', () => undefined, 5, ['a']],
  ['was deleted before this leader began', () => undefined, 7, ['b']],
  ['is Ready and has it mounted', () => mountOn('True'), 7, ['a']],
  ['is silent', () => mountOn('Unknown'), 5, ['a']],
  ['is silent', () => mountOn('Unknown'), 7, ['b']],
  ['is out of service', () => mountOn('Unknown', outOfService), 0, ['b']],
])(
  'attaches and detaches as expected when a pod moves away from a node that %s (case %#)',
  async (_, prepare, minutes, expected) => {
    seedAttachment();
    seedPod('a', 'Failed');
    seedPod('b');
    prepare();
    await lead();
    await pass(minutes);
    expect(nodes()).toEqual(expected);
  },
);

it.each<[string, 'True' | 'Unknown', number, string[]]>([
  ['continues a wait that was saved in this outage', 'Unknown', 10, []],
  ['ignores a wait that was saved before this outage', 'Unknown', 0, ['a']],
  ['ignores a saved wait of a node that is Ready', 'True', 10, ['a']],
])('a new leader %s', async (_, ready, minutes, expected) => {
  const report = (status: string, agoMs: number) => {
    const conditions = [{ type: 'Ready', status, lastTransitionTime: new Date(clock.nowMs() - agoMs).toISOString() }];
    client.seed<Node>(resources.nodes, { ...nodeOf('a'), status: { conditions, volumesInUse: [volumeInUse(csi)] } });
  };
  seedAttachment({ [waitAnnotation]: `330@${new Date(clock.nowMs()).toISOString()}` });
  report(ready, minutes * 60_000);
  await lead();
  if (ready === 'True') report('Unknown', 0);
  await pass(2);
  expect(nodes()).toEqual(expected);
});

it.each([
  ['ReadWriteOnce', ['a']],
  ['ReadWriteOncePod', ['a']],
  ['ReadWriteMany', ['a', 'b']],
])('attaches a %s volume with pods on two nodes to %j', async (mode, expected) => {
  seedVolume(mode);
  for (const node of ['a', 'b']) seedPod(node);
  await lead();
  expect(nodes()).toEqual(expected);
});

it.each<['True' | 'Unknown', string[]]>([
  ['True', ['a']],
  ['Unknown', []],
])(
  'detaches at once from a deleted Node only if its Ready condition was Unknown (Ready=%s)',
  async (ready, expected) => {
    seedAttachment();
    mountOn(ready);
    await lead();
    client.remove(resources.nodes, { name: 'a' });
    await client.idle(5);
    expect(nodes()).toEqual(expected);
  },
);

it('detaches as soon as a deleted Node registers again without the volume', async () => {
  seedAttachment();
  await lead();
  expect(nodes()).toEqual(['a']);
  client.seed(resources.nodes, nodeOf('a'));
  await client.idle(5);
  expect(nodes()).toEqual([]);
});

it.each<[string, () => void]>([
  ['silent', () => mountOn('Unknown')],
  ['deleted', () => undefined],
])('detaches from a %s node although the leader changes every three minutes', async (_, prepare) => {
  seedAttachment();
  prepare();
  for (const expected of [['a'], ['a'], []]) {
    await lead();
    await pass(2.75);
    expect(nodes()).toEqual(expected);
  }
});

it('restarts the detach timeout when a pod needs the volume again, also across leader changes', async () => {
  seedAttachment();
  mountOn('Unknown');
  await lead();
  await pass(5);
  stop();
  clock.advance(3_600_000);
  await lead();
  seedPod('a');
  await client.idle(5);
  stop();
  seedPod('a', 'Failed');
  await lead();
  await pass(5);
  expect(nodes()).toEqual(['a']);
});

it('lists the attached volumes again in a re-registered Node', async () => {
  seedAttachment();
  await lead(attachedVolumesController);
  client.seed(resources.nodes, nodeOf('a'));
  await client.idle(5);
  expect(client.all<Node>(resources.nodes)[0]?.status?.volumesAttached).toMatchObject([{ name: volumeInUse(csi) }]);
});

it('removes from the Node status a volume that was detached while there was no leader', async () => {
  const volumesAttached = [{ name: volumeInUse(csi), devicePath: '' }];
  client.seed(resources.nodes, { ...nodeOf('a'), status: { volumesAttached } });
  await lead(attachedVolumesController);
  expect(client.all<Node>(resources.nodes)[0]?.status?.volumesAttached).toEqual([]);
});

const podOnA = { namespace: 'default', name: 'a' };

async function seedUnmountingPod(finalizers: string[] = []): Promise<void> {
  seedPod('a', 'Succeeded');
  await client.patch(resources.pods, podOnA, 'merge', { metadata: { finalizers } });
  await client.delete(resources.pods, podOnA, { gracePeriodSeconds: 600 });
}

it.each([[[]], [['example.com/hold']]])(
  'keeps a volume attached to a deleted Node until its finished, terminating pod is removed (finalizers: %j)',
  async (finalizers: string[]) => {
    seedAttachment();
    mountOn('True');
    await seedUnmountingPod(finalizers);
    await lead();
    await pass(7);
    client.remove(resources.nodes, { name: 'a' });
    await pass(7);
    expect(nodes()).toEqual(['a']);
    await client.delete(resources.pods, podOnA, { gracePeriodSeconds: 0 });
    await pass(7);
    expect(nodes()).toEqual([]);
  },
);

it('does not attach a volume for a finished, terminating pod of a deleted Node', async () => {
  await seedUnmountingPod();
  await lead();
  expect(nodes()).toEqual([]);
});

it.each([true, false])('detaches from a new Node after its first report, or else the timeout (%s)', async (reports) => {
  seedAttachment();
  await pass(1);
  const node = nodeOf('a');
  const annotations = { [reportedAnnotation]: 'the UID of a saved copy' };
  client.seed(resources.nodes, { ...node, metadata: { ...node.metadata, annotations } });
  await lead();
  await pass(5);
  expect(nodes()).toEqual(['a']);
  if (reports)
    client.change<Node>(resources.nodes, { name: 'a' }, ({ metadata }) => {
      metadata!.annotations = { [reportedAnnotation]: metadata!.uid! };
    });
  await (reports ? client.idle(5) : pass(1.25));
  expect(nodes()).toEqual([]);
});

it('ignores an old saved wait of a deleted Node', async () => {
  clock.wallOffsetMs = Date.UTC(2026, 0);
  seedAttachment({ [waitAnnotation]: `330@${new Date(clock.nowMs() - 3_600_000).toISOString()}` });
  await lead();
  await pass(5);
  expect(nodes()).toEqual(['a']);
});

it('detaches a long unwanted volume as soon as its node becomes unready', async () => {
  seedAttachment();
  mountOn('True');
  await lead();
  await pass(7);
  client.change<Node>(resources.nodes, { name: 'a' }, (one) => {
    one.status!.conditions = [{ type: 'Ready', status: 'False' }];
  });
  await client.idle(5);
  expect(nodes()).toEqual([]);
});
