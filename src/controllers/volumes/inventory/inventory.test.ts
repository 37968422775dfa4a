import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Event, PersistentVolume } from '../../../api/generated/types/core-v1.ts';
import type { CSINode } from '../../../api/generated/types/storage-v1.ts';
import { resources } from '../../../api/types.ts';
import { dataProblemOf, localDriver, localTopologyKey, orphansOf } from '../../../api/volume-binding/inventory.ts';
import { grpcStatus } from '../../../lib/lean-grpc/status.ts';
import { type Harness, harness } from '../../testing/harness.ts';
import { FakeStorage } from '../testing/fake-storage.ts';
import { volumeInventoryController } from './controller.ts';
import { type DiskVolume, type Inventory, maxOrphans, planInventory } from './plan.ts';

const volumeOf = (name: string, node = 'a', phase = 'Bound'): PersistentVolume => ({
  metadata: { name, uid: name },
  spec: {
    csi: { driver: localDriver, volumeHandle: `id-${name}` },
    claimRef: { namespace: 'shop', name, uid: `claim-${name}` },
    persistentVolumeReclaimPolicy: 'Delete',
    nodeAffinity: {
      required: {
        nodeSelectorTerms: [{ matchExpressions: [{ key: localTopologyKey, operator: 'In', values: [node] }] }],
      },
    },
  },
  status: { phase },
});
const onDisk = (name: string, claim = name): DiskVolume => ({
  volumeId: `id-${name}`,
  capacityBytes: 1n << 30n,
  volumeContext: {
    'csi.storage.k8s.io/pv/name': name,
    'csi.storage.k8s.io/pvc/namespace': 'shop',
    'csi.storage.k8s.io/pvc/name': claim,
  },
});
const plan = (more: Partial<Inventory>) =>
  planInventory({ node: 'a', onDisk: [], before: [], after: [], isProvisioning: () => false, ...more });

it('volumes that are being created or deleted are neither orphaned nor missing', () => {
  const [come, ending] = [volumeOf('come'), volumeOf('ending', 'a', 'Released')];
  const found = plan({
    onDisk: [onDisk('gone'), onDisk('provisioning'), { ...onDisk('of-an-old-agent'), volumeContext: {} }],
    before: [volumeOf('gone'), ending],
    after: [come, ending],
    isProvisioning: (name) => name === 'provisioning',
  });
  expect(found).toMatchObject({ orphans: [], absent: [] });
});

it('a volume on disk whose PersistentVolume names another node is an orphan, and the list of orphans is capped', () => {
  const elsewhere = [volumeOf('data', 'b')];
  expect(plan({ onDisk: [onDisk('data')], before: elsewhere, after: elsewhere }).orphans).toHaveLength(1);
  expect(plan({ onDisk: Array.from({ length: 500 }, (_, i) => onDisk(`v${i}`)) }).orphans).toHaveLength(maxOrphans);
});

let h: Harness;
beforeEach(() => {
  h = harness();
});
afterEach(() => h.stop());

it.each([
  [grpcStatus.notFound, 'DataMissing'],
  [grpcStatus.failedPrecondition, 'DiskMissing'],
])(
  'reports orphans and missing data, deletes nothing, and notices data that returns (gRPC code %i)',
  async (code, problem) => {
    const storage = new FakeStorage();
    const disk = [onDisk('kept', 'renamed'), onDisk('orphan')];
    storage.answers.ListVolumes = () => ({ entries: disk.map((volume) => ({ volume })) });
    storage.answers.ControllerGetVolume = FakeStorage.refuse(code, 'not here');
    h.client.seed(resources.csiNodes, {
      metadata: { name: 'a' },
      spec: { drivers: [{ name: localDriver }] },
    } as object);
    for (const name of ['kept', 'lost']) h.client.seed(resources.persistentVolumes, volumeOf(name));
    h.client.seed(resources.persistentVolumeClaims, {
      metadata: { namespace: 'shop', name: 'lost', uid: 'claim-lost' },
    });
    void volumeInventoryController(h.context, storage.call).run();

    const problems = () => h.client.all<PersistentVolume>(resources.persistentVolumes).map(dataProblemOf);
    const event = () => h.client.all<Event>(resources.events).find(({ reason }) => reason === `Volume${problem}`);
    await h.client.until(() => event() !== undefined);
    expect(event()?.involvedObject).toMatchObject({ namespace: 'shop', name: 'lost' });
    expect(problems()).toEqual([undefined, problem]);
    const claim = { namespace: 'shop', name: 'orphan' };
    expect(h.client.all<CSINode>(resources.csiNodes).flatMap(orphansOf)).toMatchObject([
      { handle: 'id-orphan', claim },
    ]);

    disk.push(onDisk('lost'));
    await h.client.patch(resources.csiNodes, { name: 'a' }, 'merge', { metadata: { labels: { touched: 'yes' } } });
    await h.client.until(() => problems()[1] === undefined);
    expect(storage.calls.find(({ method }) => method === 'ControllerModifyVolume')?.request).toMatchObject({
      volumeId: 'id-kept',
      mutableParameters: { 'csi.storage.k8s.io/pvc/name': 'kept' },
    });
    expect(storage.methods).not.toContain('DeleteVolume');
  },
);
