/** Runs the binder and the ephemeral volume controller on the in-memory API. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Event, Node, PersistentVolume, PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { volumeInUse } from '../../api/volume-binding/attachment.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { silentLogger } from '../../lib/logger.ts';
import { type Harness, harness, ManualClock } from '../testing/harness.ts';
import { volumeBinderController } from './binder/controller.ts';
import { ephemeralVolumeController } from './ephemeral/controller.ts';

let h: Harness;
beforeEach(() => {
  h = harness();
});
afterEach(() => h.stop());

const key = (name: string) => ({ namespace: 'default', name });
const volume = (name: string, size = '1Gi'): PersistentVolume => ({
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  metadata: { name },
  spec: { capacity: { storage: size }, accessModes: ['ReadWriteOnce'], hostPath: { path: `/${name}` } },
  status: { phase: 'Pending' },
});
const claim = (name: string): PersistentVolumeClaim => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: key(name),
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } }, storageClassName: '' },
  status: { phase: 'Pending' },
});

const claims = () => h.client.all<PersistentVolumeClaim>(resources.persistentVolumeClaims);
const volumes = () => h.client.all<PersistentVolume>(resources.persistentVolumes);
const phases = (objects: readonly { status?: { phase?: string | undefined } | undefined }[]) =>
  objects.map(({ status }) => status?.phase);

it('binds concurrent claims to distinct volumes, and releases the volume of a deleted claim', async () => {
  const names = Array.from({ length: 20 }, (_, i) => `n${i}`);
  void volumeBinderController(h.context).run();
  for (const name of names) await h.client.create(resources.persistentVolumeClaims, claim(name));
  await Promise.all(names.map((name) => h.client.create(resources.persistentVolumes, volume(name))));
  await h.client.until(() => [...phases(claims()), ...phases(volumes())].every((phase) => phase === 'Bound'));
  expect(new Set(claims().map(({ spec }) => spec?.volumeName)).size).toBe(names.length);
  for (const { metadata, spec, status } of claims()) {
    const own = volumes().find(({ metadata: { name } = {} }) => name === spec?.volumeName);
    expect(own?.spec?.claimRef?.uid).toBe(metadata?.uid);
    expect(status?.capacity).toEqual({ storage: '1Gi' });
  }
  const { volumeName = '' } = claims()[0]!.spec!;
  await h.client.delete(resources.persistentVolumeClaims, key(claims()[0]!.metadata!.name!));
  await h.client.until(() => phases(volumes()).includes('Released'));
  expect(volumes().find(({ status }) => status?.phase === 'Released')?.metadata?.name).toBe(volumeName);
});

const readiness = (status: string) => ({ conditions: [{ type: 'Ready', status }] });

const csi = { driver: 'disks.example.com', volumeHandle: 'vol' };
const mounting = (ready: string, more: Node = {}): Node => ({
  metadata: { name: 'a' },
  status: { ...readiness(ready), volumesInUse: [volumeInUse(csi)] },
  ...more,
});
const changeNode = (change: Node) => () =>
  h.client.change<Node>(resources.nodes, { name: 'a' }, (one) => void Object.assign(one, change));
const inUseEvents = () => h.client.all<Event>(resources.events).filter(({ reason }) => reason === 'VolumeInUse');
const isReleased = () => phases(volumes()).includes('Released');

/** Deletes the claim of a volume that the node lists, after `meanwhile`, and waits until the binder has reacted. */
async function deleteMountedClaim(node: Node, meanwhile?: () => void): Promise<void> {
  const { hostPath: _, ...spec } = volume('made').spec!;
  await h.client.create(resources.persistentVolumes, { ...volume('made'), spec: { ...spec, csi } });
  await h.client.create(resources.persistentVolumeClaims, claim('data'));
  h.client.seed(resources.nodes, node);
  void volumeBinderController(h.context).run();
  await h.client.until(() => phases(volumes())[0] === 'Bound');
  meanwhile?.();
  await h.client.idle();
  expect(inUseEvents()).toEqual([]);
  await h.client.delete(resources.persistentVolumeClaims, key('data'));
  await h.client.idle();
}

const outOfService = { taints: [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }] };

it.each<[string, string, Node]>([
  ['a ready node has unmounted it', 'True', { status: readiness('True') }],
  ['an unready node has unmounted it', 'False', { status: readiness('False') }],
  ['a ready node is lost', 'True', { status: mounting('Unknown').status }],
  ['an unready node is lost', 'False', { status: mounting('Unknown').status }],
  ['an unready node is out of service', 'False', { spec: outOfService }],
])('releases the volume of a deleted claim only after %s', async (_title, ready, change) => {
  await deleteMountedClaim(mounting(ready));
  expect(isReleased()).toBe(false);
  await h.client.until(() => inUseEvents().length > 0);
  changeNode(change)();
  await h.client.until(isReleased);
});

it('repeats the event of a volume that waits for its node', async () => {
  h.stop();
  const clock = new ManualClock();
  h = harness(clock);
  await deleteMountedClaim(mounting('True'));
  clock.advance(1);
  await h.client.until(() => inUseEvents().length > 0);
  const { count = 1 } = inUseEvents()[0]!;
  clock.advance(15 * 60_000);
  await h.client.idle();
  clock.advance(1);
  await h.client.until(() => inUseEvents().length > 1 || inUseEvents()[0]!.count! > count);
});

describe('a volume that a deleted Node listed', () => {
  let clock: ManualClock;
  beforeEach(() => {
    h.stop();
    clock = new ManualClock();
    h = harness(clock);
  });
  const deleteNode = () => h.client.remove(resources.nodes, { name: 'a' });

  it.each([false, true])('is released after six minutes (registered again without it: %s)', async (isBack) => {
    await deleteMountedClaim(mounting('True'), () => {
      deleteNode();
      if (isBack) h.client.seed(resources.nodes, mounting('True', { status: readiness('True') }));
    });
    clock.advance(359_000);
    await h.client.idle();
    expect(isReleased()).toBe(false);
    clock.advance(1_000);
    await h.client.until(isReleased);
  });

  it('is released as soon as the agent has listed it again and unmounted it', async () => {
    await deleteMountedClaim(mounting('True'), deleteNode);
    h.client.seed(resources.nodes, mounting('True'));
    await h.client.idle();
    expect(isReleased()).toBe(false);
    changeNode({ status: readiness('True') })();
    await h.client.until(isReleased);
  });

  it('is released six minutes after the Node, if its claim was deleted first', async () => {
    await deleteMountedClaim(mounting('True'));
    deleteNode();
    await h.client.idle();
    clock.advance(360_000);
    await h.client.until(isReleased);
  });

  it('is released at once if the node was lost', async () => {
    await deleteMountedClaim(mounting('Unknown'), deleteNode);
    expect(isReleased()).toBe(true);
  });
});

it('the next leader completes a binding that was interrupted between writes', async () => {
  let writes = 0;
  h.client.intercept = ({ verb, resource }) => {
    if (verb !== 'update' || resource.resource !== 'persistentvolumeclaims' || writes++ > 0) return;
    h.stop();
    throw new ApiError('Timeout', 'this leader is deposed');
  };
  void volumeBinderController(h.context).run();
  await h.client.create(resources.persistentVolumes, volume('v'));
  await h.client.create(resources.persistentVolumeClaims, claim('data'));
  await h.client.until(() => writes > 0);
  const { client } = h;
  const next = new AbortController();
  const { signal } = next;
  const informers = new InformerSet({ client, signal, logger: silentLogger });
  void volumeBinderController({ ...h.context, informers, signal }).run();
  await client.until(() => phases(claims())[0] === 'Bound' && phases(volumes())[0] === 'Bound');
  next.abort();
});

it('a pod with an ephemeral volume gets a claim that it owns, and never takes an existing claim', async () => {
  const ephemeral = { volumeClaimTemplate: { metadata: { labels: { a: 'b' } }, spec: claim('x').spec! } };
  const pod = (name: string): Pod => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: key(name),
    spec: { containers: [{ name: 'c' }], volumes: [{ name: 'scratch', ephemeral }] },
  });
  await h.client.create(resources.persistentVolumeClaims, claim('two-scratch'));
  void ephemeralVolumeController(h.context).run();
  const one = await h.client.create(resources.pods, pod('one'));
  await h.client.create(resources.pods, pod('two'));
  await h.client.until(() => claims().length === 2 && h.client.all(resources.events).length > 0);
  const made = claims().find(({ metadata }) => metadata?.name === 'one-scratch')!;
  expect(made.metadata).toMatchObject({ labels: { a: 'b' }, ownerReferences: [{ uid: one.metadata?.uid }] });
  expect(h.client.all<Event>(resources.events)[0]?.message).toBe(
    'ephemeral volume scratch: PVC default/two-scratch was not created for pod default/two (pod is not owner)',
  );
});
