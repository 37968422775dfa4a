/** Tests the removal of the tracking finalizer from pods that no Job will count. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Job } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import { resources } from '../../api/types.ts';
import { controllerReference } from '../shared/owners.ts';
import { type Harness, harness } from '../testing/harness.ts';
import { podOf } from '../testing/objects.ts';
import { jobController } from './controller.ts';
import { isTracked, trackingFinalizer } from './pods.ts';

let h: Harness;
beforeEach(() => {
  h = harness();
});
afterEach(() => h.stop());

const key = { namespace: 'default', name: 'work' };
const labels = { job: 'work' };
const finished = { conditions: [{ type: 'Complete', status: 'True' }] };
const earlier = { apiVersion: 'batch/v1', kind: 'Job', name: 'work', uid: 'earlier', controller: true };

function addJob({ metadata, spec, status }: { metadata?: object; spec?: object; status?: Job['status'] } = {}): Job {
  const template = { metadata: { labels }, spec: { restartPolicy: 'Never', containers: [{ name: 'c' }] } };
  return h.client.seed<Job>(resources.jobs, {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { ...key, ...metadata },
    spec: { backoffLimit: 6, selector: { matchLabels: labels }, template, ...spec },
    ...(status && { status }),
  });
}

function addPod(owner: OwnerReference | undefined, deleting = false): void {
  const pod = podOf({ name: 'p', node: 'n1', labels, deleting });
  const metadata = { ...pod.metadata, finalizers: [trackingFinalizer], ownerReferences: owner ? [owner] : [] };
  h.client.seed(resources.pods, { ...pod, metadata });
}

const start = () => void jobController(h.context).run();

async function isPodTracked(): Promise<boolean> {
  await h.client.idle(60);
  return isTracked(h.client.find<Pod>(resources.pods, { namespace: 'default', name: 'p' })!);
}

it.each([
  ['running', {}],
  ['finished', { status: finished }],
  ['externally managed', { spec: { managedBy: 'example.com/queue' } }],
])('removes the finalizer from the pod of an earlier Job when a %s Job has the same name', async (_, job) => {
  addJob(job);
  addPod(earlier, true);
  start();
  expect(await isPodTracked()).toBe(false);
});

it('removes the finalizer from the pod of a Job that was deleted while no controller ran', async () => {
  addPod(earlier);
  start();
  expect(await isPodTracked()).toBe(false);
});

it('keeps the finalizer on the pod of a Job that the cache does not show yet', async () => {
  start();
  await h.client.idle();
  h.client.holdWatches(resources.jobs);
  addPod(controllerReference(addJob(), 'batch/v1', 'Job'));
  expect(await isPodTracked()).toBe(true);
});

it.each([
  ['a CronJob', { ...earlier, kind: 'CronJob' }],
  ['a Job of another API group', { ...earlier, apiVersion: 'batch.example.com/v1' }],
])('keeps the finalizer on a pod that is owned by %s', async (_, owner) => {
  addPod(owner);
  start();
  expect(await isPodTracked()).toBe(true);
});

it('leaves the finalizer to the manager of a finished, externally managed Job', async () => {
  const job = addJob({ spec: { managedBy: 'example.com/queue' }, status: finished });
  addPod(controllerReference(job, 'batch/v1', 'Job'));
  start();
  expect(await isPodTracked()).toBe(true);
});

it('removes the finalizer from a pod left by an orphaning deletion, even if the cache shows the deletion late', async () => {
  addPod(controllerReference(addJob(), 'batch/v1', 'Job'));
  start();
  await h.client.idle();
  h.client.holdWatches(resources.jobs);
  await h.client.delete(resources.jobs, key, { propagationPolicy: 'Orphan' });
  await h.client.patch(resources.pods, { ...key, name: 'p' }, 'merge', { metadata: { ownerReferences: [] } });
  await h.client.idle();
  h.client.remove(resources.jobs, key);
  h.client.releaseWatches();
  expect(await isPodTracked()).toBe(false);
});

it.each([
  ['a finished Job', { status: finished }, false],
  ['a running Job, if the pod is being deleted', {}, true],
])('removes the finalizer from an ownerless pod that is selected by %s', async (_, job, deleting) => {
  addJob(job);
  addPod(undefined, deleting);
  start();
  expect(await isPodTracked()).toBe(false);
});

it('keeps the finalizer on an ownerless pod that a running Job adopts', async () => {
  addJob();
  addPod(undefined);
  start();
  expect(await isPodTracked()).toBe(true);
});
