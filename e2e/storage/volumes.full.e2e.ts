/** Tests that a StatefulSet's data in node directories survives deleted pods and a stopped cluster. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Event, PersistentVolume, PersistentVolumeClaim, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const kubectl = (args: string, input?: string) => cluster.kubectl(args, input);
const workers = ['worker-1', 'worker-2'];
const disk = (worker: string) => join(cluster.dir, 'disks', worker);

const storageClass = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  metadata: { name: 'disks' },
  provisioner: 'kubernetes.io/no-provisioner',
  volumeBindingMode: 'WaitForFirstConsumer',
};

const volume = (worker: string, path = disk(worker), name = `disk-${worker}`): PersistentVolume => ({
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  metadata: { name },
  spec: {
    capacity: { storage: '1Gi' },
    accessModes: ['ReadWriteOnce'],
    persistentVolumeReclaimPolicy: 'Retain',
    storageClassName: 'disks',
    local: { path },
    nodeAffinity: {
      required: {
        nodeSelectorTerms: [
          { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [worker] }] },
        ],
      },
    },
  },
});

const claimSpec = (storageClassName?: string) => ({
  accessModes: ['ReadWriteOnce'],
  resources: { requests: { storage: '1Gi' } },
  ...(storageClassName !== undefined && { storageClassName }),
});

const claim = (name: string, storageClassName?: string): PersistentVolumeClaim => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name },
  spec: claimSpec(storageClassName),
});

const main = {
  name: 'main',
  image: 'trimast.local/busybox',
  command: ['sh', '-c', 'echo "$HOSTNAME started" >> /data/log; exec sleep infinity'],
  volumeMounts: [{ name: 'data', mountPath: '/data' }],
};

const database = {
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name: 'db' },
  spec: {
    replicas: 2,
    serviceName: 'db',
    selector: { matchLabels: { app: 'db' } },
    template: {
      metadata: { labels: { app: 'db' } },
      spec: { terminationGracePeriodSeconds: 0, containers: [main] },
    },
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claimSpec('disks') }],
  },
};

const pod = (name: string, claimName: string, more: Partial<Pod['spec']> = {}): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    terminationGracePeriodSeconds: 0,
    containers: [main],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }],
    ...more,
  },
});

const apply = (...objects: object[]) =>
  kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }));
const logOf = (name: string) => kubectl(`exec ${name} -- cat /data/log`);
const ready = () => kubectl('rollout status sts/db --timeout=180s');

/** Resolves when an event for the object contains the message. */
const told = (name: string, message: string) =>
  waitFor(
    `an event of ${name}: ${message}`,
    async () => {
      const { items } = await cluster.json<{ items: Event[] }>('get events');
      return items.some((event) => event.involvedObject.name === name && event.message?.includes(message));
    },
    60_000,
  );

beforeAll(async () => {
  for (const worker of workers) mkdirSync(disk(worker), { recursive: true });
  await cluster.up('--masters', '1', '--workers', '2');
  // Deletes the default class, because these claims must bind to manually created volumes.
  await kubectl('delete storageclass local');
  await apply(storageClass, ...workers.map((worker) => volume(worker)));
});
afterAll(() => cluster.destroy());

test('StatefulSet pods keep their data when they are deleted, and the first pod also across a cluster restart', async () => {
  await apply(database);
  await ready();
  const { items } = await cluster.json<{ items: PersistentVolumeClaim[] }>('get pvc -l app=db');
  expect(items.map(({ status }) => [status?.phase, status?.capacity?.storage])).toEqual([
    ['Bound', '1Gi'],
    ['Bound', '1Gi'],
  ]);
  expect(new Set(items.map(({ spec }) => spec?.volumeName)).size).toBe(2);
  expect(await logOf('db-0')).toBe('db-0 started\n');

  await kubectl('delete pod db-0 db-1');
  await ready();
  for (const name of ['db-0', 'db-1']) expect(await logOf(name)).toBe(`${name} started\n`.repeat(2));

  await cluster.must('down', '--grace-period', '0');
  await cluster.up();
  const again = async () => (await logOf('db-0')).startsWith('db-0 started\n'.repeat(3));
  await waitFor('db-0 has started once more, on its data', again, 120_000);

  await kubectl('delete sts db --wait');
  await kubectl('delete pvc data-db-0 data-db-1 --timeout=60s');
  const phases = () => kubectl('get pv -o jsonpath={.items[*].status.phase}');
  await waitFor('the volumes are released', async () => (await phases()) === 'Released Released');
  expect(await kubectl('get pv -o jsonpath={.items[*].spec.claimRef.name}')).toContain('data-db-0');
});

test('events of claims and pods explain what is missing', async () => {
  const elsewhere = {
    ...volume('worker-1', '/no/such/folder', 'gone'),
    metadata: { name: 'gone', labels: { a: 'b' } },
  };
  const asking = {
    ...claim('folder', 'disks'),
    spec: { ...claimSpec('disks'), selector: { matchLabels: { a: 'b' } } },
  };
  await apply(claim('none'), claim('unknown', 'fast'), elsewhere, asking);
  await apply(pod('folder', 'folder'), pod('nothing', 'nothing'));
  await told('none', 'no persistent volumes available for this claim and no storage class is set');
  await told('unknown', 'storageclass.storage.k8s.io "fast" not found');
  await told('folder', 'path "/no/such/folder" of volume "gone" does not exist on this node');
  await told('nothing', 'persistentvolumeclaim "nothing" not found');
  await kubectl('delete pod folder nothing --wait');
  await kubectl('delete pvc none unknown folder --timeout=60s');
});

test('a claim in use is kept until its pod is deleted, and an ephemeral claim is deleted with its pod', async () => {
  const hostPath: PersistentVolume = {
    ...volume('worker-1', '', 'shared'),
    spec: {
      capacity: { storage: '1Gi' },
      accessModes: ['ReadWriteOnce'],
      hostPath: { path: join(cluster.dir, 'disks/shared'), type: 'DirectoryOrCreate' },
      persistentVolumeReclaimPolicy: 'Retain',
    },
  };
  const other: PersistentVolume = { ...hostPath, metadata: { name: 'scratch' } };
  await apply(hostPath, claim('kept', ''));
  await apply(pod('user', 'kept'));
  await kubectl('wait --for=condition=Ready pod/user --timeout=120s');
  await kubectl('delete pvc kept --wait=false');
  expect(await kubectl('get pvc kept')).toContain('Terminating');
  await kubectl('delete pod user --wait');
  await kubectl('wait --for=delete pvc/kept --timeout=60s');

  const ephemeral = { volumeClaimTemplate: { spec: claimSpec('') } };
  await apply(other, pod('alone', '', { volumes: [{ name: 'data', ephemeral }] }));
  await kubectl('wait --for=condition=Ready pod/alone --timeout=120s');
  expect(await kubectl('get pvc alone-data -o jsonpath={.spec.volumeName}')).toBe('scratch');
  await kubectl('delete pod alone --wait');
  await kubectl('wait --for=delete pvc/alone-data --timeout=60s');
});
