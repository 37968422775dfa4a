import { expect, test, vi } from 'vitest';
import type {
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
  Volume,
} from '../../../api/generated/types/core-v1.ts';
import type { CSIDriver, CSINode, CSIStorageCapacity, StorageClass } from '../../../api/generated/types/storage-v1.ts';
import { resources } from '../../../api/types.ts';
import { boundStatus, claimWith } from '../../../api/volume-binding/bind.ts';
import { volumeAnnotations } from '../../../api/volume-binding/facts.ts';
import { InformerSet } from '../../../client/informer-set.ts';
import { FakeApiClient } from '../../../client/testing/fake-api-client.ts';
import { silentLogger } from '../../../lib/logger.ts';
import { startScheduler } from '../../scheduler.ts';
import { TestCluster } from '../../testing/test-cluster.ts';
import { defaultPlugins } from '../index.ts';
import { type Listed, listedVolumes } from './listed-volumes.ts';

const late: StorageClass = {
  metadata: { name: 'late' },
  provisioner: 'kubernetes.io/no-provisioner',
  volumeBindingMode: 'WaitForFirstConsumer',
};
const made: StorageClass = {
  metadata: { name: 'made' },
  provisioner: 'disks.example.com',
  volumeBindingMode: 'WaitForFirstConsumer',
  allowedTopologies: [{ matchLabelExpressions: [{ key: 'kubernetes.io/hostname', values: ['b'] }] }],
};

const volumeOn = (node: string, name = `disk-${node}`, size = '1Gi'): PersistentVolume => ({
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  metadata: { name },
  spec: {
    capacity: { storage: size },
    accessModes: ['ReadWriteOnce', 'ReadWriteOncePod'],
    storageClassName: 'late',
    local: { path: '/disk' },
    nodeAffinity: {
      required: {
        nodeSelectorTerms: [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }] }],
      },
    },
  },
  status: { phase: 'Available' },
});

const claim = (name: string, storageClassName = 'late', mode = 'ReadWriteOnce'): PersistentVolumeClaim => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { namespace: 'default', name, uid: name },
  spec: { storageClassName, accessModes: [mode], resources: { requests: { storage: '1Gi' } } },
  status: { phase: 'Pending' },
});

/** Returns the claim, fully bound to the volume. */
function bound(one: PersistentVolumeClaim, volume: PersistentVolume): PersistentVolumeClaim {
  return { ...claimWith(volume, one), status: boundStatus(volume, one) };
}

const using = (...names: string[]): { volumes: Volume[] } => ({
  volumes: names.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } })),
});

function world(listed: Partial<Listed>): TestCluster {
  const view = listedVolumes({ claims: [], volumes: [], storageClasses: [late, made], ...listed });
  return new TestCluster({ a: {}, b: {}, c: {} }, defaultPlugins({ volumes: view }));
}

test('prefers the node with the most free storage, or the fullest with a custom scoring shape', () => {
  const drivers = [{ metadata: { name: made.provisioner }, spec: { storageCapacity: true } }];
  const capacities = Object.entries({ a: '4Gi', b: '100Gi', c: '2Gi' }).map(([node, capacity]) => ({
    storageClassName: 'made',
    nodeTopology: { matchLabels: { 'kubernetes.io/hostname': node } },
    capacity,
  }));
  const listed = {
    claims: [claim('data', 'made')],
    volumes: [],
    storageClasses: [{ ...made, allowedTopologies: [] }],
    drivers,
    capacities,
  };
  expect(world(listed).decide(using('data'))).toBe('b');
  const storageShape = [
    { utilization: 0, score: 0 },
    { utilization: 100, score: 10 },
  ];
  const packing = defaultPlugins({ volumes: listedVolumes(listed), storageShape });
  expect(new TestCluster({ a: {}, b: {}, c: {} }, packing).decide(using('data'))).toBe('c');
  const volumes = [volumeOn('a'), volumeOn('c', 'large', '10Gi')];
  expect(world({ claims: [claim('data')], volumes }).decide(using('data'))).toBe('c');
});

test('a pod is placed where its volume is, or where one can be bound or provisioned', () => {
  const disk = volumeOn('b');
  expect(world({ claims: [bound(claim('data'), disk)], volumes: [disk] }).decide(using('data'))).toBe('b');
  expect(world({ claims: [claim('data')], volumes: [volumeOn('c')] }).decide(using('data'))).toBe('c');
  expect(world({ claims: [claim('data', 'made')] }).decide(using('data'))).toBe('b');
});

test('a pod whose volume must be provisioned is placed on a node that has the driver', () => {
  const plain: StorageClass = { ...made, allowedTopologies: [] };
  const on = (name: string, ...drivers: string[]): CSINode => ({
    metadata: { name },
    spec: { drivers: drivers.map((driver) => ({ name: driver, nodeID: name })) },
  });
  const listed = { claims: [claim('data', 'made')], storageClasses: [plain] };
  const csiNodes = [on('a', 'other.example.com'), on('c', made.provisioner)];
  expect(world({ ...listed, csiNodes }).decide(using('data'))).toBe('c');
});

test("a pod whose claim has a data source is placed on the source's node, and never gets an existing volume", () => {
  const plain: StorageClass = { ...made, allowedTopologies: [] };
  const one = claim('data', 'made');
  const copy: PersistentVolumeClaim = {
    ...one,
    metadata: { ...one.metadata, annotations: { [volumeAnnotations.contentNode]: 'c' } },
    spec: { ...one.spec, dataSource: { kind: 'PersistentVolumeClaim', name: 'original' } },
  };
  const disk = volumeOn('b');
  const volumes = [{ ...disk, spec: { ...disk.spec, storageClassName: 'made' } }];
  expect(world({ claims: [copy], storageClasses: [plain], volumes }).decide(using('data'))).toBe('c');
  // On a node that cannot provision, only a claim without a data source may take the existing volume.
  const onB = { ...using('data'), nodeSelector: { 'kubernetes.io/hostname': 'b' } };
  const allowedTopologies = [{ matchLabelExpressions: [{ key: 'kubernetes.io/hostname', values: ['c'] }] }];
  const storageClasses = [{ ...made, allowedTopologies }];
  expect(world({ claims: [one], storageClasses, volumes }).decide(onB)).toBe('b');
  expect(world({ claims: [copy], storageClasses, volumes }).decide(onB)).toMatch(/^0\/3 nodes are available/);
});

test("reports why a pod is unschedulable in Kubernetes' wording", () => {
  const decide = (listed: Partial<Listed>, ...names: string[]) => world(listed).decide(using(...names));
  const none = '0/3 nodes are available: ';
  expect(decide({}, 'data')).toBe(`${none}persistentvolumeclaim "data" not found.`);
  expect(decide({ claims: [claim('data', 'none')] }, 'data')).toBe(
    `${none}pod has unbound immediate PersistentVolumeClaims.`,
  );
  const [onB, onC] = [volumeOn('b'), volumeOn('c')];
  const apart = { claims: [bound(claim('x'), onB), bound(claim('y'), onC)], volumes: [onB, onC] };
  expect(decide(apart, 'x', 'y')).toBe(`${none}3 node(s) didn't match PersistentVolume's node affinity.`);
  // One volume is not enough for two claims.
  expect(decide({ claims: [claim('x'), claim('y')], volumes: [onB] }, 'x', 'y')).toBe(
    `${none}3 node(s) didn't find available persistent volumes to bind.`,
  );
});

test('a volume is provisioned only where its driver has enough capacity', () => {
  const drivers: CSIDriver[] = [{ metadata: { name: 'disks.example.com' }, spec: { storageCapacity: true } }];
  const anywhere: StorageClass = { ...made, allowedTopologies: [] };
  const free = (node: string, capacity: string, maximumVolumeSize?: string): CSIStorageCapacity => ({
    storageClassName: 'made',
    nodeTopology: { matchLabels: { 'kubernetes.io/hostname': node } },
    capacity,
    maximumVolumeSize,
  });
  const decide = (...capacities: CSIStorageCapacity[]) =>
    world({ claims: [claim('data', 'made')], storageClasses: [anywhere], drivers, capacities }).decide(using('data'));
  expect(decide(free('a', '500Mi'), free('b', '10Gi', '900Mi'), free('c', '1Gi'))).toBe('c');
  expect(decide(free('a', '500Mi'))).toBe('0/3 nodes are available: 3 node(s) did not have enough free storage.');
  expect(decide({ ...free('c', '10Gi'), storageClassName: 'other' })).toContain('enough free storage');
});

test('the local volumes of a pod must fit on a node together', () => {
  const provisioner = 'local.trimast.io';
  const decide = (capacity: string) =>
    world({
      claims: [claim('data', 'made'), claim('wal', 'made')],
      storageClasses: [{ ...made, provisioner }],
      drivers: [{ metadata: { name: provisioner }, spec: { storageCapacity: true } }],
      capacities: [{ storageClassName: 'made', nodeTopology: {}, capacity, maximumVolumeSize: '1Gi' }],
    }).decide(using('data', 'wal'));
  expect(decide('2047Mi')).toContain('did not have enough free storage');
  expect(decide('2Gi')).toBe('b');
});

test('a ReadWriteOncePod claim that is in use keeps a second pod pending', () => {
  const disk = volumeOn('b');
  const cluster = world({ claims: [bound(claim('data', 'late', 'ReadWriteOncePod'), disk)], volumes: [disk] });
  expect(cluster.place(using('data'))).toBe('b');
  expect(cluster.decide(using('data'))).toContain('ReadWriteOncePod access mode already in-use by another pod');
});

test("each volume is bound to one claim before that claim's pod is bound", async () => {
  const client = new FakeApiClient();
  const end = new AbortController();
  const { signal } = end;
  for (const name of ['a', 'b']) {
    const node: Node = {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name, labels: { 'kubernetes.io/hostname': name } },
    };
    client.seed(resources.nodes, { ...node, status: { allocatable: { cpu: '2', memory: '4Gi', pods: '110' } } });
  }
  client.seed(resources.storageClasses, late);
  for (const name of ['one', 'two']) client.seed(resources.persistentVolumes, volumeOn('b', name));
  for (const name of ['x', 'y']) client.seed(resources.persistentVolumeClaims, claim(name));
  const informers = new InformerSet({ client, signal, logger: silentLogger });
  void startScheduler({ client, term: 1, signal }, { informers }, silentLogger);
  const pod = (name: string): Pod => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'default', name },
    spec: { containers: [{ name: 'c', image: 'i' }], ...using(name) },
  });
  await Promise.all(['x', 'y'].map((name) => client.create(resources.pods, pod(name))));
  const volumes = () => client.all<PersistentVolume>(resources.persistentVolumes);
  await client.until(() => volumes().every(({ spec }) => spec?.claimRef));
  expect(
    volumes()
      .map(({ spec }) => spec?.claimRef?.name)
      .toSorted(),
  ).toEqual(['x', 'y']);
  const nodes = () => client.all<Pod>(resources.pods).map(({ spec }) => spec?.nodeName);
  expect(nodes()).toEqual([undefined, undefined]);
  // Simulate the volume controller.
  for (const volume of volumes()) {
    const key = { namespace: 'default', name: volume.spec!.claimRef!.name! };
    client.change(resources.persistentVolumeClaims, key, (one) => Object.assign(one, bound(one, volume)));
  }
  await vi.waitFor(() => expect(nodes()).toEqual(['b', 'b']), { timeout: 60_000, interval: 10 });
  end.abort();
});
