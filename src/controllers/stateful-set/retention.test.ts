/** Tests the owners of a StatefulSet's claims, which determine when their data is deleted. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { StatefulSet, StatefulSetSpec } from '../../api/generated/types/apps-v1.ts';
import type { PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import { resources } from '../../api/types.ts';
import { type Harness, harness } from '../testing/harness.ts';
import { podOf } from '../testing/objects.ts';
import { statefulSetController } from './controller.ts';

let h: Harness;
beforeEach(() => {
  h = harness();
  void statefulSetController(h.context).run();
});
afterEach(() => h.stop());

const key = { namespace: 'default', name: 'db' };
const labels = { app: 'db' };
const claims = resources.persistentVolumeClaims;
const policy = (whenDeleted: string, whenScaled: string) => ({
  persistentVolumeClaimRetentionPolicy: { whenDeleted, whenScaled },
});

async function create(spec: Partial<StatefulSetSpec>): Promise<StatefulSet> {
  const set = await h.client.create<StatefulSet>(resources.statefulSets, {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: key,
    spec: {
      replicas: 2,
      podManagementPolicy: 'Parallel',
      updateStrategy: { type: 'OnDelete' },
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { nodeName: 'n1', containers: [{ name: 'c', image: 'v1' }] } },
      volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: { accessModes: ['ReadWriteOnce'] } }],
      ...spec,
    },
  });
  await h.client.idle(60);
  return set;
}

async function change(spec: Partial<StatefulSetSpec>): Promise<void> {
  await h.client.patch(resources.statefulSets, key, 'merge', { spec });
  await h.client.idle(60);
}

function addClaim(name: string, metadata: object): void {
  h.client.seed(claims, { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { ...key, name, ...metadata } });
}

const owners = () =>
  h.client
    .all<PersistentVolumeClaim>(claims)
    .map(({ metadata }) => metadata?.ownerReferences?.map(({ name }) => name).join() ?? '');
const pods = () => h.client.all<Pod>(resources.pods).map(({ metadata }) => metadata?.name);

it.each([
  ['Retain', 'Retain', ['', '']],
  ['Delete', 'Retain', ['db', 'db']],
  ['Retain', 'Delete', ['', 'db-1']],
  ['Delete', 'Delete', ['db', 'db-1']],
])(
  'with whenDeleted %s and whenScaled %s, the claims have the owners %j after a scale-down',
  async (deleted, scaled, expected) => {
    await create(policy(deleted, scaled));
    await change({ replicas: 1 });
    expect(owners()).toEqual(expected);
    await change(policy('Retain', 'Retain'));
    expect(owners()).toEqual(['', '']);
  },
);

it('leaves the claim without an owner when a scale-down is undone before the pod is gone, even with a stale claim cache', async () => {
  await create(policy('Retain', 'Delete'));
  h.client.holdWatches(claims);
  await change({ replicas: 1 });
  await change({ replicas: 2 });
  h.client.releaseWatches();
  await h.client.idle(60);
  expect(owners()).toEqual(['', '']);
});

it('treats ordinals below a raised ordinals.start as scaled down', async () => {
  await create(policy('Retain', 'Delete'));
  await change({ ordinals: { start: 1 } });
  expect(owners()).toEqual(['db-0', '', '']);
});

it('sets the owner on the claims of an adopted pod', async () => {
  addClaim('data-db-0', {});
  h.client.seed(resources.pods, podOf({ name: 'db-0', labels, node: 'n1' }));
  await create({ replicas: 1, ...policy('Delete', 'Retain') });
  expect(owners()).toEqual(['db']);
});

it("removes the StatefulSet's owner reference from a claim that has another controller", async () => {
  const operator: OwnerReference = {
    apiVersion: 'example.com/v1',
    kind: 'Db',
    name: 'operator',
    uid: 'o',
    controller: true,
  };
  const set = await create({ replicas: 0, ...policy('Delete', 'Delete') });
  const ours = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'db', uid: set.metadata!.uid! };
  addClaim('data-db-0', { ownerReferences: [operator, ours] });
  await change({ replicas: 1 });
  expect(owners()).toEqual(['operator']);
});

it.each([
  ['is being deleted', { deletionTimestamp: '2020-01-01T00:00:00Z' }],
  ['goes with an earlier pod', { ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name: 'db-0', uid: 'earlier' }] }],
])('creates no pod on a claim that %s', async (_, metadata) => {
  addClaim('data-db-0', metadata);
  await create({ replicas: 1, ...policy('Retain', 'Delete') });
  expect(pods()).toEqual([]);
  h.client.remove(claims, { ...key, name: 'data-db-0' });
  await h.client.idle(60);
  expect(pods()).toEqual(['db-0']);
});

it('adopts nothing for a set whose deletion the cache does not show yet', async () => {
  await create({ replicas: 0 });
  h.client.holdWatches(resources.statefulSets);
  await h.client.delete(resources.statefulSets, key, { propagationPolicy: 'Orphan' });
  h.client.seed(resources.pods, podOf({ name: 'db-0', labels, node: 'n1' }));
  await h.client.idle(60);
  expect(h.client.all<Pod>(resources.pods)[0]?.metadata).not.toHaveProperty('ownerReferences');
  expect(h.client.all<Pod>(resources.pods)[0]?.metadata).not.toHaveProperty('deletionTimestamp');
});

it('removes the owner from all claims, including those of scaled-down ordinals, when the policy becomes Retain', async () => {
  await create(policy('Delete', 'Retain'));
  await change({ replicas: 1 });
  h.client.remove(resources.pods, { ...key, name: 'db-1' });
  await change(policy('Retain', 'Retain'));
  expect(owners()).toEqual(['', '']);
});

it('does not take a claim from an unrelated pod with a similar name', async () => {
  const owner = { apiVersion: 'v1', kind: 'Pod', name: 'db-restore', uid: 'restore', controller: true };
  addClaim('data-db-0', { ownerReferences: [owner] });
  await create({ replicas: 1, ...policy('Delete', 'Delete') });
  expect(owners()).toEqual(['db-restore']);
});

it("does not restore the StatefulSet's owner reference on a claim after an orphaning deletion has removed it", async () => {
  await create({ replicas: 1, ...policy('Delete', 'Retain') });
  h.client.holdWatches(resources.statefulSets);
  await h.client.delete(resources.statefulSets, key, { propagationPolicy: 'Orphan' });
  h.client.change(claims, { ...key, name: 'data-db-0' }, ({ metadata }) => void delete metadata!.ownerReferences);
  await h.client.idle(60);
  expect(owners()).toEqual(['']);
});

it('deletes no pod for a scale-down that was undone while the StatefulSet cache is stale', async () => {
  await create(policy('Retain', 'Delete'));
  // The user scales up again just after the controller has written the status.
  h.client.intercept = ({ subresource, resource }) => {
    if (subresource !== 'status' || resource.resource !== 'statefulsets') return;
    h.client.intercept = async () => {
      h.client.intercept = undefined;
      h.client.holdWatches(resources.statefulSets);
      await h.client.patch(resources.statefulSets, key, 'merge', { spec: { replicas: 2 } });
    };
  };
  await change({ replicas: 1 });
  expect(h.client.all<Pod>(resources.pods).filter(({ metadata }) => metadata?.deletionTimestamp)).toEqual([]);
});

it.each([
  ['is gone', false],
  ['was replaced', true],
])('does not make a cached pod the owner of its claim if the pod %s', async (_, isReplaced) => {
  await create(policy('Retain', 'Delete'));
  h.client.holdWatches(resources.pods);
  h.client.remove(resources.pods, { ...key, name: 'db-1' });
  if (isReplaced) h.client.seed(resources.pods, podOf({ name: 'db-1', labels, node: 'n1' }));
  await change({ replicas: 1 });
  expect(owners()).toEqual(['', '']);
  h.client.releaseWatches();
  await h.client.idle(60);
  expect(owners()).toEqual(['', isReplaced ? 'db-1' : '']);
});
