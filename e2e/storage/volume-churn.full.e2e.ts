/**
 * Creates and deletes claims, some with a pod, while the leader and agents are killed. Nothing may be left over at the
 * end. TRIMAST_CLAIMS sets the number of claims (default 60), TRIMAST_MASTERS the number of masters (default 3), and
 * TRIMAST_SEED replays a run's timing.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ControllerServiceCapability_RPC_Type as ControllerCan } from '../../src/gen/csi/v1/csi_pb.ts';
import { Prng } from '../../src/lib/prng.ts';
import { FakeDriver } from '../../src/node-agent/volumes/csi/testing/fake-driver.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const count = Number(process.env.TRIMAST_CLAIMS ?? 60);
const masters = process.env.TRIMAST_MASTERS ?? '3';
const seed = Number(process.env.TRIMAST_SEED ?? 1);
const batch = 20;
/** A batch is deleted once this many later batches have been created. */
const alive = 3;
const limitMs = 900_000 + count * 6_000;
const maxPauseMs = 4_000;
/** The minimum time between two kills, so that the restarted process has time to resume its work. */
const restMs = 4_000;
const settledWithinMs = 600_000;

const cluster = new Cluster();
const workers = ['worker-1', 'worker-2'];
const attached = 'disks.example.com';
const storage = join(cluster.dir, 'storage');
const drivers = workers.map(
  (nodeId) =>
    new FakeDriver({
      name: attached,
      nodeId,
      root: storage,
      controllerCan: [ControllerCan.CREATE_DELETE_VOLUME, ControllerCan.PUBLISH_UNPUBLISH_VOLUME],
    }),
);

const classes = [
  { metadata: { name: 'at-once' }, provisioner: 'local.trimast.io', volumeBindingMode: 'Immediate' },
  { metadata: { name: 'attached' }, provisioner: attached, volumeBindingMode: 'Immediate' },
].map((one) => ({ apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', ...one }));

/**
 * Of every ten claims, two get a volume on their pod's node, one an attached volume, four a volume without a pod, and
 * three no volume.
 */
const classOf = ['local', 'local', 'attached', 'at-once', 'at-once', 'at-once', 'attached', 'local', 'local', 'local'];
const withPods = 3;

function claimWithUser(index: number): object[] {
  const name = `churn-${index}`;
  const labels = { batch: `b${Math.floor(index / batch)}` };
  const storageClassName = classOf[index % 10];
  const claim = {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name, labels },
    spec: { storageClassName, accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '16Mi' } } },
  };
  const main = {
    name: 'main',
    image: 'trimast.local/busybox',
    command: ['sh', '-c', 'echo used > /data/file; exec sleep infinity'],
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, labels },
    spec: {
      terminationGracePeriodSeconds: Math.floor(index / 10) % 2,
      containers: [main],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
    },
  };
  return index % 10 < withPods ? [claim, pod] : [claim];
}

const entriesOf = (folder: string) => (existsSync(folder) ? readdirSync(folder) : []);
const linesWith = (text: string, part: string) => text.split('\n').filter((line) => line.includes(part));

/**
 * Lists what remains of the volumes in the cluster and on this machine, such as API objects, directories and loop
 * devices.
 */
async function left() {
  const names = async (kind: string) => (await cluster.kubectl(`get ${kind} -o name`)).split('\n').filter(Boolean);
  const ofWorkers = (...path: string[]) =>
    workers.flatMap((worker) => entriesOf(join(cluster.dir, 'data', worker, ...path)));
  const staged = ['local.trimast.io', attached].flatMap((name) => ofWorkers('kubelet/plugins/kubernetes.io/csi', name));
  return {
    claims: await names('pvc'),
    volumes: await names('pv'),
    attachments: await names('volumeattachments'),
    folders: ['volumes', 'snapshots', 'unfinished'].flatMap((kind) => ofWorkers('disk', kind)),
    madeByTheOther: entriesOf(join(storage, 'volumes')),
    staged,
    published: ofWorkers('kubelet/pods'),
    podFolders: ofWorkers('pods'),
    mounts: linesWith(readFileSync('/proc/self/mountinfo', 'utf8'), cluster.dir).filter((line) =>
      /\/(kubelet\/(pods|plugins)|pods|disk|storage)\//.test(line),
    ),
    loopDevices: linesWith(execFileSync('losetup', ['--list'], { encoding: 'utf8' }), cluster.dir),
  };
}

/** Retries kubectl, because it may reach a master that has just been killed. */
const persistent = (args: string, input?: string) =>
  waitFor(`kubectl ${args}`, async () => (await cluster.tryKubectl(args.split(' '), input)).code === 0, 120_000);

/**
 * Kills a member and starts it again. The start is retried, because on a busy machine it may take longer than `trimast
 * start` waits.
 */
async function restart(name: string): Promise<void> {
  await cluster.must('kill', name);
  await sleep(prng.float() * 1_000);
  await waitFor(`${name} to start`, async () => (await cluster.trimast('start', name)).code === 0, 300_000);
}

const prng = new Prng(seed);
let kills = 0;

async function killing(signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await sleep(restMs + prng.float() * maxPauseMs);
    const victim = kills % 4 === 0 ? (await cluster.leader()).name : workers[kills % 2]!;
    await restart(victim);
    kills++;
  }
}

beforeAll(async () => {
  await cluster.up('--masters', masters, '--workers', '2');
  for (const [index, driver] of drivers.entries())
    await driver.start(join(cluster.dir, 'data', workers[index]!, 'kubelet/plugins_registry'));
  await cluster.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: classes }));
});
afterAll(async () => {
  for (const driver of drivers) driver.stop();
  await cluster.destroy();
});

test(
  `${count} claims are created and deleted while leaders and agents are killed (seed ${seed}): nothing leaks`,
  async () => {
    const before = await left();
    const stop = new AbortController();
    const killed = killing(stop.signal);
    // Avoids an unhandled rejection. The promise is awaited at the end.
    killed.catch(() => undefined);
    try {
      for (let first = 0; first < count + alive * batch; first += batch) {
        const items = Array.from({ length: Math.max(0, Math.min(batch, count - first)) }, (_, i) => first + i);
        const objects = { apiVersion: 'v1', kind: 'List', items: items.flatMap(claimWithUser) };
        if (items.length > 0) await persistent('apply -f -', JSON.stringify(objects));
        const old = first / batch - alive;
        if (old >= 0) await persistent(`delete pod,pvc -l batch=b${old} --wait=false`);
        await sleep(prng.float() * maxPauseMs);
      }
    } finally {
      stop.abort();
      await killed;
    }
    const isClean = async () => JSON.stringify(await left()) === JSON.stringify(before);
    await waitFor('nothing is left', isClean, settledWithinMs).catch(async () => expect(await left()).toEqual(before));
    console.log(`${count} claims, ${kills} kills`);
  },
  limitMs,
);
