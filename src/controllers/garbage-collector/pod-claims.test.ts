/** Tests the foreground deletion of a pod that owns a claim, with the storage protection controller running. */
import { expect, it, onTestFinished } from 'vitest';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { storageProtectionController } from '../storage-protection/controller.ts';
import { keyAt, poll, referenceTo, setUp } from '../testing/collector.ts';
import { contextFor } from '../testing/harness.ts';

const { pods, persistentVolumeClaims: claims } = resources;
const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };

/** Deletes a bound pod with this volume in the foreground, and waits until the claim that it owns is terminating. */
async function deletePod(volume: object) {
  const t = await setUp(true);
  const { context, stop } = contextFor(t.client);
  onTestFinished(stop);
  const pod = await t.client.create<KubernetesObject>(pods, {
    metadata: keyAt('default/db'),
    spec: { nodeName: 'n1', containers: [{ name: 'c', image: 'db' }], volumes: [{ name: 'data', ...volume }] },
  });
  const finalizers = ['kubernetes.io/pvc-protection'];
  await t.client.create<KubernetesObject>(claims, {
    metadata: { ...keyAt('default/db-data'), finalizers, ownerReferences: [referenceTo(pod)] },
    spec: claimSpec,
  });
  t.start();
  void storageProtectionController(context).run();
  await t.client.delete(pods, keyAt('default/db'), { propagationPolicy: 'Foreground' });
  await poll(async () => (await t.read(claims, 'default/db-data'))?.metadata?.deletionTimestamp).toBeDefined();
  return t;
}

it.each([
  ['a claim', { persistentVolumeClaim: { claimName: 'db-data' } }, []],
  ['an ephemeral volume', { ephemeral: { volumeClaimTemplate: { spec: claimSpec } } }, ['foregroundDeletion']],
])(
  'removes a pod and %s that it owns and mounts, but only after the agent has confirmed the unmount',
  async (_, volume, finalizers) => {
    const t = await deletePod(volume);
    await t.client.patch(pods, keyAt('default/db'), 'merge', { status: { phase: 'Failed' } }, 'status');
    await t.collectsGarbage();
    await poll(async () => (await t.read(pods, 'default/db'))?.metadata?.finalizers ?? []).toEqual(finalizers);
    await t.collectsGarbage();
    expect(await t.read(pods, 'default/db')).toBeDefined();
    expect(await t.read(claims, 'default/db-data')).toBeDefined();
    // The dispatcher sends this request when the agent reports that the pod's volumes are unmounted.
    await t.client.delete(pods, keyAt('default/db'), { gracePeriodSeconds: 0 });
    await poll(() => t.read(pods, 'default/db')).toBeUndefined();
    await poll(() => t.read(claims, 'default/db-data')).toBeUndefined();
  },
  30_000,
);
