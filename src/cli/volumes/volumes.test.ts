import { expect, it } from 'vitest';
import type { Event, Node, PersistentVolume, PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import type { StorageClass } from '../../api/generated/types/storage-v1.ts';
import { ApiError } from '../../api/status.ts';
import { dataProblemAnnotation, orphansAnnotation } from '../../api/volume-binding/inventory.ts';
import {
  snapshotNodeLabel,
  type VolumeSnapshot,
  type VolumeSnapshotContent,
} from '../../api/volume-snapshots/types.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { renderTable } from '../render-table.ts';
import { explainClaim, explainSnapshot } from './explain.ts';
import { readSeries, type VolumeFacts } from './facts.ts';
import { claimAnew, giveUp, planGiveUp, planLoss, savedClaimOf } from './give-up.ts';
import { findOrphans, orphanNamed, planAdoption, planDeletion } from './orphans.ts';
import { rowsOf, sizeText, tableOf } from './rows.ts';

const nowMs = Date.parse('2030-01-01T12:00:00Z');
const node = (name: string, isReady = true): Node => ({
  metadata: { name, labels: { 'kubernetes.io/hostname': name } },
  status: { conditions: [{ type: 'Ready', status: isReady ? 'True' : 'Unknown' }] },
});
const claim: PersistentVolumeClaim = {
  metadata: {
    namespace: 'shop',
    name: 'data',
    uid: 'c1',
    annotations: { 'pv.kubernetes.io/bind-completed': 'yes', own: 'a' },
  },
  spec: { volumeName: 'pv', storageClassName: 'local', resources: { requests: { storage: '10Gi' } } },
  status: { phase: 'Bound', capacity: { storage: '10Gi' } },
};
const expression = { key: 'topology.local.trimast.io/node', operator: 'In', values: ['a'] };
const volume: PersistentVolume = {
  metadata: { name: 'pv' },
  spec: {
    csi: { driver: 'local.trimast.io', volumeHandle: 'v' },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [expression] }] } },
  },
};
const pod: Pod = {
  metadata: { namespace: 'shop', name: 'web-0', uid: 'p1' },
  spec: { containers: [], nodeName: 'a', volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] },
  status: { phase: 'Running' },
};
const storageClass: StorageClass = {
  metadata: { name: 'local' },
  provisioner: 'local.trimast.io',
  volumeBindingMode: 'WaitForFirstConsumer',
  allowVolumeExpansion: true,
};
const snapshot: VolumeSnapshot = {
  metadata: { namespace: 'shop', name: 'monday' },
  spec: { source: { persistentVolumeClaimName: 'data' } },
  status: {
    readyToUse: true,
    creationTime: '2030-01-01T09:00:00Z',
    restoreSize: '10Gi',
    boundVolumeSnapshotContentName: 's',
  },
};
const content: VolumeSnapshotContent = {
  metadata: { name: 's', labels: { [snapshotNodeLabel]: 'a' } },
  spec: { driver: 'local.trimast.io', deletionPolicy: 'Delete', source: { volumeHandle: 'v' }, volumeSnapshotRef: {} },
};
const usage = new Map([['shop/data', { usedBytes: 2 ** 31, capacityBytes: 10 * 2 ** 30 }]]);

const facts = (more: Partial<VolumeFacts> = {}): VolumeFacts => ({
  claims: [claim],
  volumes: [volume],
  pods: [pod],
  nodes: [node('a'), node('b')],
  csiNodes: [],
  classes: [storageClass],
  snapshots: [snapshot],
  contents: [content],
  snapshotClasses: [],
  events: [],
  usage,
  nowMs,
  ...more,
});

const waiting: PersistentVolumeClaim = { ...claim, spec: { storageClassName: 'local' }, status: { phase: 'Pending' } };
const warningOf = (uid: string, reason: string, message: string): Event => ({
  metadata: {},
  type: 'Warning',
  reason,
  message,
  involvedObject: { uid },
  lastTimestamp: '2030-01-01T11:59:00Z',
});

it("the table shows a volume's usage, node, pods and the age of its newest snapshot", () => {
  expect(renderTable(tableOf(rowsOf(facts()), nowMs, false))).toBe(
    [
      'CLAIM   SIZE   USED   NODE   PODS    CLASS   STATE   SNAPSHOT',
      'data    10Gi   2Gi    a      web-0   local   Bound   3h ago',
      '',
    ].join('\n'),
  );
  const [row] = rowsOf(facts({ nodes: [node('b')] }));
  expect(row).toMatchObject({ state: 'Unreachable', nodes: ['a'] });
});

it('explains a healthy volume in four sentences', () => {
  expect(explainClaim(claim, facts())).toEqual([
    'The data of claim "data" lies on the disk of node a, 2Gi of 10Gi used.',
    'It is used by pod web-0 (on a).',
    'Nothing is known to be wrong with it.',
    'Its newest snapshot, "monday", is 3h old.',
  ]);
});

const problems: readonly (readonly [string, PersistentVolumeClaim, Partial<VolumeFacts>])[] = [
  ['Node a does not answer, so nobody reaches the data', claim, { nodes: [node('a', false), node('b')] }],
  ['It is 95 % full: raise', claim, { usage: new Map([['shop/data', { usedBytes: 95, capacityBytes: 100 }]]) }],
  [
    'Pod web-0 says: Volume v: a disk is missing.',
    claim,
    { events: [warningOf('p1', 'VolumeConditionAbnormal', 'Volume v: a disk is missing')] },
  ],
  ['as soon as a pod uses it; nothing has to be done', waiting, { pods: [] }],
  ['StorageClass "local" does not exist: make it', waiting, { classes: [] }],
  ['The last try said: no room.', waiting, { events: [warningOf('c1', 'ProvisioningFailed', 'no room')] }],
  ['Driver local.trimast.io is on no node', waiting, {}],
  ['stays until no pod uses it', { ...claim, metadata: { ...claim.metadata, deletionTimestamp: 'now' } }, {}],
];
it.each(problems)('explain says: %s', (text, one, more) => {
  expect(explainClaim(one, facts(more)).join('\n')).toContain(text);
});

it('explains a snapshot whose content is not readable and whose size is unknown', () => {
  const { restoreSize: _, ...status } = snapshot.status!;
  const unsized = { ...snapshot, status };
  expect(explainSnapshot(unsized, facts({ contents: [] }))).toEqual([
    'Snapshot "monday" of claim "data" is 3h old and lies in the storage of its driver.',
    '"trimast volume restore monday NEW-CLAIM" makes a volume of it.',
  ]);
});

it('explains why a snapshot failed, and how to use a ready one', () => {
  expect(explainSnapshot(snapshot, facts())).toEqual([
    'Snapshot "monday" of claim "data" is 3h old and lies on the disk of node a.',
    '"trimast volume restore monday NEW-CLAIM" makes a volume of it, 10Gi or larger.',
  ]);
  const dataSource = { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: 'monday' };
  const restored = { ...waiting, metadata: { namespace: 'shop', name: 'copy' }, spec: { dataSource } };
  const deleted = { ...snapshot, metadata: { ...snapshot.metadata, deletionTimestamp: 'now' } };
  expect(explainSnapshot(deleted, facts({ claims: [restored] })).at(-1)).toContain(
    'stays until claim "copy" has its volume',
  );
  const failed = { ...snapshot, status: { readyToUse: false, error: { message: 'no such class' } } };
  expect(explainSnapshot(failed, facts())[1]).toBe('no such class. When that is put right, it goes on by itself.');
});

it('giving up a lost node affects only its own volumes and snapshots, and recreates its claims with the same request', () => {
  const elsewhere: PersistentVolume = { metadata: { name: 'other' }, spec: { nfs: { server: 's', path: '/' } } };
  const loss = planLoss('a', facts({ volumes: [volume, elsewhere] }));
  expect(loss).toEqual({
    node: 'a',
    volumes: [volume],
    claims: [claim],
    pods: [pod],
    snapshots: [snapshot],
    contents: [content],
    pendingClaims: [],
  });
  expect(planLoss('b', facts()).volumes).toEqual([]);
  expect(claimAnew(claim)).toMatchObject({
    metadata: { namespace: 'shop', name: 'data', annotations: { own: 'a' } },
    spec: { storageClassName: 'local', resources: { requests: { storage: '10Gi' } } },
  });
  expect(claimAnew(claim).spec).not.toHaveProperty('volumeName');
});

it('a saved claim needs the UID, namespace and name of the claimRef, and loses its volumeName', () => {
  const claimRef = { namespace: 'shop', name: 'data', uid: 'u' };
  const read = (saved: object, spec: object = { claimRef }) =>
    savedClaimOf({ metadata: { annotations: { 'volume.trimast.io/given-up-claim': JSON.stringify(saved) } }, spec });
  const named = (namespace: string, name: string) => ({ metadata: { namespace, name }, spec: { volumeName: 'v' } });
  expect(() => read({}, {})).toThrow('malformed');
  expect(() => read({ uid: 'u', replacement: named('other', 'data') })).toThrow('malformed');
  expect(() => read({ uid: 'u', replacement: named('shop', 'other') })).toThrow('malformed');
  expect(read({ uid: 'earlier', replacement: named('shop', 'other') })).toEqual([]);
  expect(read({ uid: 'u', replacement: named('shop', 'data') }).map(({ spec }) => spec)).toEqual([{}]);
});

it("formats sizes compactly, and parses the nodes' volume metrics", () => {
  expect([0, 900, 2 ** 20, 3.25 * 2 ** 30, 700 * 2 ** 30].map(sizeText)).toEqual(['0', '900', '1Mi', '3.3Gi', '700Gi']);
  const text = ['used', 'capacity'].map(
    (what, index) => `kubelet_volume_stats_${what}_bytes{namespace="shop",persistentvolumeclaim="data"} ${index + 1}`,
  );
  expect(readSeries(`# HELP\n${text.join('\n')}\n`)).toEqual(
    new Map([['shop/data', { usedBytes: 1, capacityBytes: 2 }]]),
  );
});

it('reports a claim whose data is missing, and gives up only such claims on a reachable node', () => {
  const having = (problem: string) =>
    facts({ volumes: [{ ...volume, metadata: { name: 'pv', annotations: { [dataProblemAnnotation]: problem } } }] });
  expect(rowsOf(having('DataMissing'))).toMatchObject([{ state: 'DataMissing' }]);
  expect(explainClaim(claim, having('DataMissing')).join(' ')).toContain('"trimast volume give-up a"');
  expect(explainClaim(claim, having('DiskMissing')).join(' ')).toContain('is not mounted');
  expect(planGiveUp('a', having('DataMissing'))).toMatchObject({ claims: [claim], pods: [pod], snapshots: [] });
  for (const intact of [facts(), having('DiskMissing')])
    expect(planGiveUp('a', intact)).toMatchObject({ volumes: [], claims: [], contents: [] });
});

/** Runs a give-up that fails after it has deleted the claim. Returns the volume as that run leaves it. */
async function afterInterruptedGiveUp(): Promise<PersistentVolume> {
  const claimRef = { namespace: 'shop', name: 'data', uid: 'c1' };
  let left: PersistentVolume = { ...volume, spec: { ...volume.spec, claimRef } };
  const client = {
    patch: async (_resource: unknown, _name: unknown, _type: unknown, { metadata }: PersistentVolume) => {
      left = { ...left, metadata: { ...left.metadata, ...metadata } };
    },
    delete: async () => undefined,
    list: () => Promise.reject(new Error('interrupted')),
  };
  const loss = planLoss('a', facts({ volumes: [left], contents: [] }));
  await expect(giveUp(client as unknown as HttpClient, loss, () => undefined)).rejects.toThrow('interrupted');
  return left;
}

/** Runs a give-up to its end. Returns the claims that it tried to create. `refusal` fails every creation. */
async function createdByGiveUp(more: Partial<VolumeFacts>, refusal?: ApiError): Promise<unknown[]> {
  const created: unknown[] = [];
  const client = {
    patch: async () => undefined,
    delete: async () => undefined,
    create: async (_resource: unknown, object: unknown) => {
      created.push(object);
      if (refusal) throw refusal;
    },
  };
  const loss = planLoss('a', facts({ claims: [], pods: [], contents: [], ...more }));
  await giveUp(client as unknown as HttpClient, loss, () => undefined);
  return created;
}

it('a second give-up recreates the claims that an interrupted one has deleted', async () => {
  const left = await afterInterruptedGiveUp();
  expect(await createdByGiveUp({ volumes: [left] })).toEqual([claimAnew(claim)]);
  const noNamespace = new ApiError('NotFound', 'namespaces "shop" not found');
  expect(await createdByGiveUp({ volumes: [left] }, noNamespace)).toHaveLength(1);
  const recreated = { metadata: { ...claim.metadata, uid: 'c2' } };
  expect(await createdByGiveUp({ volumes: [left], claims: [recreated] })).toEqual([]);
  const rebound = { ...left, spec: { ...left.spec, claimRef: { uid: 'other' } } };
  expect(await createdByGiveUp({ volumes: [rebound] })).toEqual([]);
});

const orphan = { handle: 'o', name: 'pvc-old', capacityBytes: 2 ** 30, volumeMode: 'Filesystem', node: 'a' } as const;
const reporting = (name: string, ...orphans: unknown[]) => ({
  metadata: { name, annotations: { [orphansAnnotation]: JSON.stringify(orphans) } },
  spec: { drivers: [] },
});

it('ignores a reported orphan that is malformed or has since got a volume or claim', () => {
  const others = [{ ...orphan, handle: 'v' }, { ...orphan, name: 'pvc-c1' }, { ...orphan, name: '\u001b[2J' }, null];
  expect(findOrphans(facts({ claims: [waiting], csiNodes: [reporting('a', orphan, ...others)] }))).toEqual([orphan]);
  const twice = facts({ csiNodes: [reporting('a', orphan), reporting('b', orphan)] });
  expect(() => orphanNamed('pvc-old', twice)).toThrow('specify one of a/pvc-old, b/pvc-old');
  expect(orphanNamed('b/pvc-old', twice).node).toBe('b');
  expect(() => orphanNamed('', twice)).toThrow('there is no orphaned volume');
});

it('an orphan can be adopted only by a new claim or by the claim that lost it', () => {
  expect(planAdoption(orphan, { namespace: 'shop', name: 'new' }, facts())).toMatchObject({
    claim: { spec: { volumeName: 'pvc-old', storageClassName: 'local', resources: { requests: { storage: '1Gi' } } } },
    volume: {
      spec: { claimRef: { name: 'new' }, persistentVolumeReclaimPolicy: 'Retain', csi: { volumeHandle: 'o' } },
    },
  });
  const existing = { namespace: 'shop', name: 'data' };
  expect(() => planAdoption(orphan, existing, facts())).toThrow('claim "shop/data" exists');
  expect(planAdoption({ ...orphan, name: 'pv' }, existing, facts({ volumes: [] }))).toEqual({
    volume: expect.objectContaining({ metadata: expect.objectContaining({ name: 'pv' }) }),
  });
});

it('the volume of a renamed node can be adopted, but not deleted', () => {
  const moved = { ...orphan, name: 'pv', handle: 'v', node: 'b' };
  expect(planAdoption(moved, { namespace: 'shop', name: 'new' }, facts()).volume.metadata?.name).toBe('adopted-v');
  expect(() => planDeletion(moved, facts(), 'uid')).toThrow('this may be the only copy');
});

it('explain names the backup and the restore command if the node is down or gone, the data is missing, or the claim is Lost', () => {
  const spec = { ...volume.spec, claimRef: { namespace: 'shop', name: 'data' } };
  const missing = { spec, metadata: { name: 'pv', annotations: { [dataProblemAnnotation]: 'DataMissing' } } };
  const backupOf = (uid: string) => ({
    metadata: {
      namespace: 'shop',
      name: 'data',
      ownerReferences: [{ apiVersion: 'v1', kind: 'x', name: 'data', uid }],
    },
    status: { snapshot: '4f1c09ab77', lastSuccessAt: '2030-01-01T11:00:00Z' },
  });
  const lost = { ...claim, status: { phase: 'Lost' } };
  const cases = [
    [claim, { nodes: [node('a', false)] }],
    [claim, { nodes: [] }],
    [claim, { volumes: [missing] }],
    [lost, { volumes: [] }],
  ] as const;
  for (const [one, more] of cases) {
    const text = (uid: string) => explainClaim(one, facts({ ...more, backups: [backupOf(uid)] })).join(' ');
    expect(text('c1')).toContain('4f1c09ab, taken 2030-01-01T11:00:00Z: "trimast volume backup restore data -n shop"');
    expect(text('an earlier claim')).toContain('No backup of claim shop/data is recorded');
    const policy = { spec: { to: '/new', schedule: '24h', keep: { last: 1 } }, status: { to: '/old' } };
    expect(explainClaim(one, facts({ ...more, backups: [backupOf('c1')], policy })).join(' ')).toContain('not in /new');
  }
});

it('explain says that a claim is bound even if the user may not list its volume', () => {
  expect(explainClaim(claim, facts({ volumes: [], snapshots: [] }))).toEqual([
    'Claim "data" is bound to volume pv. Either you may not list PersistentVolumes, or that volume was just deleted.',
    'It is used by pod web-0 (on a).',
  ]);
});
