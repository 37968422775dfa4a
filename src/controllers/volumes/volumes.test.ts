/** Runs the binder and the ephemeral volume controller on the in-memory API. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Event, Node, PersistentVolume, PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { volumeInUse } from '../../api/volume-binding/attachment.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { silentLogger } from '../../lib/logger.ts';
import { type Harness, harness } from '../testing/harness.ts';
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

it.each([
  ['a ready node has unmounted it', 'True', { volumesInUse: [] }],
  ['an unready node has unmounted it', 'False', { volumesInUse: [] }],
  ['a ready node is lost', 'True', readiness('Unknown')],
  ['an unready node is lost', 'False', readiness('Unknown')],
])('releases the volume of a deleted claim only after %s', async (_title, ready, change) => {
  const csi = { driver: 'disks.example.com', volumeHandle: 'vol' };
  const { hostPath: _, ...spec } = volume('made').spec!;
  await h.client.create(resources.persistentVolumes, { ...volume('made'), spec: { ...spec, csi } });
  await h.client.create(resources.persistentVolumeClaims, claim('data'));
  const status = { ...readiness(ready), volumesInUse: [volumeInUse(csi)] };
  const node: Node = { metadata: { name: 'a' }, status };
  h.client.seed(resources.nodes, node);
  void volumeBinderController(h.context).run();
  await h.client.until(() => phases(volumes())[0] === 'Bound');
  await h.client.delete(resources.persistentVolumeClaims, key('data'));
  // Once a second volume is reconciled, the first one has been too.
  await h.client.create(resources.persistentVolumes, volume('other'));
  await h.client.until(() => phases(volumes()).includes('Available'));
  await h.client.idle();
  expect(phases(volumes())).toContain('Bound');
  h.client.change<Node>(resources.nodes, { name: 'a' }, (one) => {
    one.status = { ...status, ...change };
  });
  await h.client.until(() => phases(volumes()).includes('Released'));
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
