/** Runs the attachment controllers on the in-memory API. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Event, Node, PersistentVolume, Pod } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { resources } from '../../../api/types.ts';
import { type Harness, harness } from '../../testing/harness.ts';
import { driverName, FakeStorage, seedNodes } from '../testing/fake-storage.ts';
import { attachedVolumesController } from './attached-volumes.ts';
import { volumeAttacherController } from './attacher.ts';
import { volumeAttachmentController } from './controller.ts';

let h: Harness;
let storage: FakeStorage;
beforeEach(() => {
  h = harness();
  storage = new FakeStorage();
  seedNodes(h.client, 'a', 'b');
  const volume: PersistentVolume = {
    metadata: { name: 'pv' },
    spec: {
      accessModes: ['ReadWriteOnce'],
      claimRef: { namespace: 'default', name: 'data' },
      csi: { driver: driverName, volumeHandle: 'vol' },
    },
    status: { phase: 'Bound' },
  };
  h.client.seed(resources.persistentVolumes, volume);
  const pod: Pod = {
    metadata: { namespace: 'default', name: 'web' },
    spec: { nodeName: 'a', containers: [], volumes: [{ name: 'x', persistentVolumeClaim: { claimName: 'data' } }] },
  };
  h.client.seed(resources.pods, pod);
  void volumeAttachmentController(h.context).run();
  void attachedVolumesController(h.context).run();
  void volumeAttacherController(h.context, storage.call).run();
});
afterEach(() => h.stop());

const attachments = () => h.client.all<VolumeAttachment>(resources.volumeAttachments);
const node = (name: string) => ({ name });

it("attaches a volume to its pod's node, and detaches it once the node has released it", async () => {
  storage.answers.ControllerPublishVolume = () => ({ publishContext: { device: '7' } });
  await h.client.until(() => attachments()[0]?.status?.attached === true);
  expect(attachments()[0]?.status?.attachmentMetadata).toEqual({ device: '7' });
  const inUse = `kubernetes.io/csi/${driverName}^vol`;
  const told = () => h.client.all<Node>(resources.nodes).map(({ status }) => status?.volumesAttached ?? []);
  await h.client.until(() => told()[0]!.length > 0);
  expect(told()).toEqual([[{ name: inUse, devicePath: '' }], []]);
  h.client.change<Node>(resources.nodes, node('a'), (one) => {
    one.status = { ...one.status, volumesInUse: [inUse] };
  });
  h.client.remove(resources.pods, { namespace: 'default', name: 'web' });
  h.client.change<Node>(resources.nodes, node('a'), (one) => {
    delete one.status!.volumesInUse;
  });
  await h.client.until(() => attachments().length === 0);
  await h.client.until(() => told()[0]!.length === 0);
  expect(storage.calls).toMatchObject([
    { method: 'ControllerPublishVolume', node: 'a', request: { volumeId: 'vol', nodeId: 'id-a' } },
    { method: 'ControllerUnpublishVolume', request: { volumeId: 'vol', nodeId: 'id-a' } },
  ]);
});

it('reports a driver error on the VolumeAttachment and the pod', async () => {
  storage.answers.ControllerPublishVolume = FakeStorage.refuse(13, 'no cable');
  await h.client.until(() => attachments()[0]?.status?.attachError !== undefined);
  expect(attachments()[0]?.status).toMatchObject({
    attached: false,
    attachError: { message: 'rpc error: code = Internal desc = no cable' },
  });
  const events = () => h.client.all<Event>(resources.events).map(({ message }) => message);
  await h.client.until(() =>
    events().includes('AttachVolume.Attach failed for volume "pv" : rpc error: code = Internal desc = no cable'),
  );
});

it('does not repeat a detach through another node once the VolumeAttachment is gone', async () => {
  await h.client.until(() => attachments()[0]?.status?.attached === true);
  // While the first call hangs, the next leader finishes the detach.
  storage.answers.ControllerUnpublishVolume = (request) => {
    h.client.remove(resources.volumeAttachments, { name: attachments()[0]!.metadata!.name! });
    return FakeStorage.refuse(14, 'the node does not respond')(request);
  };
  h.client.remove(resources.pods, { namespace: 'default', name: 'web' });
  await h.client.until(() => attachments().length === 0);
  await h.client.idle();
  expect(storage.methods).toEqual(['ControllerPublishVolume', 'ControllerUnpublishVolume']);
});

it('does not repeat an attach through another node once the VolumeAttachment is gone', async () => {
  storage.answers.ControllerPublishVolume = (request) => {
    h.client.remove(resources.pods, { namespace: 'default', name: 'web' });
    h.client.remove(resources.volumeAttachments, { name: attachments()[0]!.metadata!.name! });
    return FakeStorage.refuse(14, 'the node does not respond')(request);
  };
  await h.client.until(() => storage.calls.length > 0);
  await h.client.idle();
  expect(storage.methods).toEqual(['ControllerPublishVolume']);
});
