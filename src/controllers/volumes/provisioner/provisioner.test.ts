import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Event, Node, PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import type { CSINode, StorageClass } from '../../../api/generated/types/storage-v1.ts';
import { resources } from '../../../api/types.ts';
import { makingFinalizer, volumeAnnotations } from '../../../api/volume-binding/facts.ts';
import type { CreateVolumeRequest } from '../../../gen/csi/v1/csi_pb.ts';
import { type Harness, harness } from '../../testing/harness.ts';
import { volumeBinderController } from '../binder/controller.ts';
import { attributesClasses } from '../drivers/attributes-class.ts';
import type { CallDriver } from '../drivers/call-driver.ts';
import { driverName, FakeStorage, rackLabel, seedNodes } from '../testing/fake-storage.ts';
import { volumeProvisionerController } from './controller.ts';

let h: Harness;
let storage: FakeStorage;
beforeEach(() => {
  h = harness();
  storage = new FakeStorage();
  seedNodes(h.client, 'a', 'b');
  storage.answers.CreateVolume = (request) => {
    const { name, capacityRange, accessibilityRequirements, volumeContentSource } = request as CreateVolumeRequest;
    const capacityBytes = capacityRange?.requiredBytes;
    const accessibleTopology = accessibilityRequirements?.preferred.slice(0, 1);
    const contentSource = volumeContentSource;
    return { volume: { volumeId: `id of ${name}`, capacityBytes, accessibleTopology, contentSource } };
  };
});
afterEach(() => h.stop());

const late: StorageClass = {
  metadata: { name: 'late' },
  provisioner: driverName,
  volumeBindingMode: 'WaitForFirstConsumer',
  parameters: {
    kind: 'fast',
    'csi.storage.k8s.io/fstype': 'xfs',
    // biome-ignore lint/suspicious/noTemplateCurlyInString: a place that the cluster fills
    'csi.storage.k8s.io/provisioner-secret-name': 'login-${pvc.name}',
    'csi.storage.k8s.io/provisioner-secret-namespace': 'storage',
  },
};
const claimOf = (annotations = {}): PersistentVolumeClaim => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { namespace: 'default', name: 'data', uid: 'u1', annotations },
  spec: { storageClassName: 'late', accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '3Gi' } } },
});
const volumes = () => h.client.all<PersistentVolume>(resources.persistentVolumes);
const claim = () =>
  h.client
    .all<PersistentVolumeClaim>(resources.persistentVolumeClaims)
    .find(({ metadata }) => metadata?.name === 'data');
const events = () => h.client.all<Event>(resources.events).map(({ reason, message }) => `${reason}: ${message}`);

function start(annotations = {}, call = storage.call, metadata = {}): void {
  h.client.seed(resources.storageClasses, late);
  h.client.seed(resources.secrets, {
    metadata: { namespace: 'storage', name: 'login-data' },
    data: { user: Buffer.from('me').toString('base64') },
  } as object);
  const one = claimOf(annotations);
  h.client.seed(resources.persistentVolumeClaims, { ...one, metadata: { ...one.metadata, ...metadata } });
  void volumeBinderController(h.context).run();
  void volumeProvisionerController(h.context, call).run();
}

it('creates a volume on the selected node, and deletes it once the claim is gone', async () => {
  start({ [volumeAnnotations.selectedNode]: 'b' });
  await h.client.until(() => claim()?.status?.phase === 'Bound');
  const [volume] = volumes();
  expect(volume?.spec).toMatchObject({
    capacity: { storage: '3Gi' },
    csi: { driver: driverName, volumeHandle: 'id of pvc-u1', fsType: 'xfs' },
    nodeAffinity: {
      required: { nodeSelectorTerms: [{ matchExpressions: [{ key: 'example.com/rack', values: ['rack-b'] }] }] },
    },
  });
  expect(storage.calls).toMatchObject([
    { method: 'CreateVolume', node: 'b', request: { parameters: { kind: 'fast' }, secrets: { user: 'me' } } },
  ]);
  await h.client.delete(resources.persistentVolumeClaims, { namespace: 'default', name: 'data' });
  await h.client.until(() => volumes().length === 0);
  expect(storage.calls[1]).toMatchObject({ method: 'DeleteVolume', node: 'b', request: { volumeId: 'id of pvc-u1' } });
});

it('clears the selected node when it has no capacity, and reports why on the claim', async () => {
  storage.answers.CreateVolume = FakeStorage.refuse(8, 'the disk is full');
  start({ [volumeAnnotations.selectedNode]: 'a' });
  await h.client.until(() => claim()?.metadata?.annotations?.[volumeAnnotations.selectedNode] === undefined);
  await h.client.until(() => events().some((event) => event.includes('ProvisioningFailed')));
  expect(events()).toContainEqual(
    expect.stringContaining(
      'failed to provision volume with StorageClass "late": rpc error: code = ResourceExhausted desc = the disk is full',
    ),
  );
  expect(storage.methods).toEqual(['CreateVolume']);
});

it('deletes the volume of a claim that is deleted after CreateVolume timed out', async () => {
  const create = storage.answers.CreateVolume!;
  storage.answers.CreateVolume = FakeStorage.refuse(4, 'too late');
  start({ [volumeAnnotations.selectedNode]: 'a' });
  await h.client.until(() => events().some((event) => event.includes('too late')));
  storage.answers.CreateVolume = create;
  await h.client.delete(resources.persistentVolumeClaims, { namespace: 'default', name: 'data' });
  await vi.waitFor(() => expect(storage.methods.at(-1)).toBe('DeleteVolume'), { timeout: 60_000, interval: 10 });
  expect(storage.calls.at(-1)?.request).toMatchObject({ volumeId: 'id of pvc-u1' });
  await h.client.until(() => claim() === undefined);
  expect(volumes()).toEqual([]);
});

it('reports that a cleanup fails because the driver is no longer registered on any node', async () => {
  storage.answers.CreateVolume = FakeStorage.refuse(4, 'too late');
  start({ [volumeAnnotations.selectedNode]: 'a' });
  await h.client.until(() => events().some((event) => event.includes('too late')));
  for (const name of ['a', 'b']) h.client.remove(resources.csiNodes, { name });
  await h.client.delete(resources.persistentVolumeClaims, { namespace: 'default', name: 'data' });
  const failure = () => events().find((event) => event.startsWith('ProvisioningCleanupFailed'));
  await expect.poll(failure, { timeout: 60_000 }).toMatch(/is not (registered on any|available on any suitable) node$/);
});

it('deletes a volume that an earlier leader created for a since-deleted claim', async () => {
  const going = { finalizers: [makingFinalizer], deletionTimestamp: new Date().toISOString() };
  start({ [volumeAnnotations.selectedNode]: 'a' }, storage.call, going);
  await h.client.until(() => claim() === undefined);
  expect(storage.methods).toEqual(['CreateVolume', 'DeleteVolume']);
  expect(volumes()).toEqual([]);
});

it('does not call a driver of node-local disks for a deleted claim without a selected node', async () => {
  for (const name of ['a', 'b'])
    h.client.change<Node>(resources.nodes, { name }, (node) => {
      node.metadata!.labels = { [rackLabel]: name };
    });
  start({}, storage.call, { finalizers: [makingFinalizer], deletionTimestamp: new Date().toISOString() });
  await h.client.until(() => claim() === undefined);
  expect(storage.methods).toEqual([]);
});

it('rejects a volume that belongs to another claim, and never deletes it', async () => {
  const csi = { driver: driverName, volumeHandle: 'id of pvc-u1' };
  const claimRef = { namespace: 'default', name: 'first' };
  h.client.seed(resources.persistentVolumes, { metadata: { name: 'pvc-u0' }, spec: { csi, claimRef } } as object);
  start({ [volumeAnnotations.selectedNode]: 'a' });
  const why = `driver "${driverName}" returned volume "id of pvc-u1", which belongs to claim "default/first"`;
  await h.client.until(() => events().some((event) => event.endsWith(why)));
  await h.client.delete(resources.persistentVolumeClaims, { namespace: 'default', name: 'data' });
  await h.client.until(() => claim() === undefined);
  expect(storage.methods).not.toContain('DeleteVolume');
});

it('keeps serving other drivers while one hangs', async () => {
  const hangs = new Promise<never>(() => undefined);
  const call: CallDriver = (to, method, request) =>
    to.driver === 'slow.example.com' && !method.name.includes('Capabilities')
      ? hangs
      : storage.call(to, method, request);
  const slow = { name: 'slow.example.com', nodeID: 'id-a' };
  h.client.change<CSINode>(resources.csiNodes, { name: 'a' }, ({ spec }) => void spec.drivers.push(slow));
  h.client.seed(resources.storageClasses, { metadata: { name: 'slow' }, provisioner: slow.name });
  for (let i = 0; i < 50; i++) {
    const one = claimOf();
    h.client.seed(resources.persistentVolumeClaims, {
      ...one,
      metadata: { ...one.metadata, name: `slow-${i}`, uid: `slow-${i}` },
      spec: { ...one.spec, storageClassName: 'slow' },
    });
  }
  start({ [volumeAnnotations.selectedNode]: 'a' }, call);
  await h.client.until(() => volumes().length === 1);
  expect(volumes()[0]?.spec?.claimRef?.name).toBe('data');
});

it('passes the claim and volume names to the driver', async () => {
  start({ [volumeAnnotations.selectedNode]: 'a' });
  await h.client.until(() => claim()?.status?.phase === 'Bound');
  const parameters = {
    'csi.storage.k8s.io/pvc/name': 'data',
    'csi.storage.k8s.io/pvc/namespace': claim()!.metadata!.namespace,
    'csi.storage.k8s.io/pv/name': claim()!.spec!.volumeName,
  };
  expect(storage.calls.find(({ method }) => method === 'CreateVolume')).toMatchObject({ request: { parameters } });
});

it('does not provision for a driver that runs its own provisioner sidecar', async () => {
  const renewTime = new Date(Date.now() + 3_600_000).toISOString();
  const spec = { holderIdentity: 'pod', renewTime, leaseDurationSeconds: 15 };
  h.client.seed(resources.leases, { metadata: { namespace: 'storage', name: 'disks-example-com' }, spec } as object);
  start({ [volumeAnnotations.selectedNode]: 'a' });
  await h.client.until(() => events().some((event) => event.startsWith('ExternalProvisioning')));
  await h.client.until(() =>
    h.client.calls.some(({ verb, resource }) => verb === 'list' && resource.resource === 'leases'),
  );
  expect(storage.methods).toEqual([]);
  expect(volumes()).toEqual([]);
});

it('does not take over from a sidecar that is down, and reports what to do', async () => {
  const spec = { holderIdentity: 'pod', renewTime: '2020-01-01T00:00:00Z', leaseDurationSeconds: 15 };
  h.client.seed(resources.leases, { metadata: { namespace: 'storage', name: 'disks-example-com' }, spec } as object);
  start({ [volumeAnnotations.selectedNode]: 'a' });
  await h.client.until(() => events().some((event) => event.includes('delete lease -n storage disks-example-com')));
  expect(storage.methods).toEqual([]);
});

async function provisioned(spec: PersistentVolumeClaim['spec']): Promise<PersistentVolume['spec']> {
  h.client.seed(resources.storageClasses, { metadata: { name: 'plain' }, provisioner: driverName });
  const one = claimOf();
  h.client.seed(resources.persistentVolumeClaims, {
    ...one,
    spec: { ...one.spec, storageClassName: 'plain', ...spec },
  });
  void volumeBinderController(h.context).run();
  void volumeProvisionerController(h.context, storage.call).run();
  await h.client.until(() => claim()?.status?.phase === 'Bound');
  return volumes()[0]?.spec;
}

it.each([
  ['ReadWriteOnce', 'ext4'],
  ['ReadWriteMany', undefined],
])('a %s volume of a driver that attaches disks has the file system %s by default', async (mode, fsType) => {
  expect((await provisioned({ accessModes: [mode] }))?.csi?.fsType).toBe(fsType);
});

it('creates a volume with the attributes class of its claim', async () => {
  const fast = { metadata: { name: 'fast' }, driverName, parameters: { iops: '9000' } };
  h.client.seed(attributesClasses, fast);
  expect((await provisioned({ volumeAttributesClassName: 'fast' }))?.volumeAttributesClassName).toBe('fast');
  expect(storage.calls[0]?.request).toMatchObject({ mutableParameters: { iops: '9000' } });
  expect(claim()?.status?.currentVolumeAttributesClassName).toBe('fast');
});

it('clones the volume of another claim', async () => {
  start({ [volumeAnnotations.selectedNode]: 'a' });
  await h.client.until(() => claim()?.status?.phase === 'Bound');
  const copy = claimOf({ [volumeAnnotations.selectedNode]: 'a' });
  const dataSource = { kind: 'PersistentVolumeClaim', name: 'data' };
  await h.client.create(resources.persistentVolumeClaims, {
    ...copy,
    metadata: { ...copy.metadata, name: 'copy', uid: undefined },
    spec: { ...copy.spec, storageClassName: 'plain', dataSource },
  });
  h.client.seed(resources.storageClasses, { ...late, metadata: { name: 'plain' }, parameters: {} });
  await h.client.until(() => volumes().length === 2);
  expect(storage.methods).toEqual(['CreateVolume', 'CreateVolume']);
  expect(storage.calls[1]?.request).toMatchObject({ volumeContentSource: { volume: { volumeId: 'id of pvc-u1' } } });
});

it('reports that a cleanup fails because the driver has no controller service', async () => {
  storage.answers.GetPluginCapabilities = () => ({ capabilities: [] });
  const going = { finalizers: [makingFinalizer], deletionTimestamp: new Date().toISOString() };
  start({ [volumeAnnotations.selectedNode]: 'a' }, storage.call, going);
  const failure = () => events().find((event) => event.startsWith('ProvisioningCleanupFailed'));
  await h.client.until(() => failure() !== undefined);
  expect(failure()).toContain(`driver "${driverName}" has no controller service on its nodes`);
});
