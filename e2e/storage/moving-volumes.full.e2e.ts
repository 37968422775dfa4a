/**
 * Fails a database's node in several ways. The database must restart elsewhere without operator action and with all
 * committed rows, and its volume must never be on two nodes. The test prints the time until commits resume.
 * TRIMAST_MOVES sets the number of moves (default 3), each about 90 s.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { ControllerServiceCapability_RPC_Type as ControllerCan } from '../../src/gen/csi/v1/csi_pb.ts';
import { FakeDriver, readCalls } from '../../src/node-agent/volumes/csi/testing/fake-driver.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { makePostgresImage, postgresFolder, postgresImage, postgresUser } from '../support/postgres/image.ts';
import { query, SteadyWriter } from '../support/postgres/steady-writer.ts';
import { holdersOf } from '../support/volume-holders.ts';

const moves = Number(process.env.TRIMAST_MOVES ?? 3);
const postgres = postgresFolder();
const cluster = new Cluster();
const workers = ['worker-1', 'worker-2'];
const driverName = 'disks.example.com';
const root = join(cluster.dir, 'storage');
const drivers: FakeDriver[] = [];
/** A message for each time that a node was seen with the volume while another node still had it. */
const conflicts: string[] = [];

const data = '/data/db';
const begin = `if [ ! -s ${data}/begun ]; then
  initdb -D ${data} -U postgres -A trust --no-locale -E UTF8 || exit 1
  echo 'host all all all trust' >>${data}/pg_hba.conf
  echo yes >${data}/begun
fi
exec postgres -D ${data} -c listen_addresses='*' -c unix_socket_directories=/tmp`;
const labels = { app: 'db' };
const database = [
  {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'CSIDriver',
    metadata: { name: driverName },
    spec: { fsGroupPolicy: 'File' },
  },
  {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'moving', annotations: { 'trimast.io/when-node-is-lost': 'move' } },
    provisioner: driverName,
  },
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'db' },
    spec: { selector: labels, ports: [{ port: 5432 }] },
  },
  {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name: 'db' },
    spec: {
      serviceName: 'db',
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: {
          securityContext: {
            runAsUser: postgresUser,
            runAsGroup: postgresUser,
            fsGroup: postgresUser,
            // Keeps `fsGroup` from making the data directory group-writable, which PostgreSQL would refuse.
            fsGroupChangePolicy: 'OnRootMismatch',
          },
          containers: [
            {
              name: 'postgres',
              image: postgresImage,
              imagePullPolicy: 'Never',
              command: ['sh', '-c', begin],
              ports: [{ containerPort: 5432 }],
              volumeMounts: [{ name: 'data', mountPath: '/data' }],
            },
          ],
        },
      },
      volumeClaimTemplates: [
        {
          metadata: { name: 'data' },
          spec: {
            storageClassName: 'moving',
            accessModes: ['ReadWriteOnce'],
            resources: { requests: { storage: '1Gi' } },
          },
        },
      ],
    },
  },
];

const pod = () => cluster.json<Pod>('get pod db-0');
const isReady = ({ status }: Pod | Node) =>
  status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true;
const pidOf = async (name: string) => (await cluster.status()).members.find((one) => one.name === name)!.pid!;

const cut = `table inet cut {
  chain in { type filter hook input priority -300; iifname "lo" accept; drop; }
  chain out { type filter hook output priority -300; oifname "lo" accept; drop; }
  chain through { type filter hook forward priority -300; drop; }
}`;
const nft = (pid: number, rules: string) =>
  execFileSync('nsenter', [`--net=/proc/${pid}/ns/net`, 'nft', '-f', '-'], { input: rules });

interface Loss {
  /** The time at which the failure started. */
  readonly atMs: number;
  mend(): Promise<void>;
}

/** The ways to break a worker. Each looks up the worker's processes before the failure starts. */
const losses: Record<string, (worker: string) => Promise<Loss>> = {
  async 'cut off'(worker) {
    const pid = await pidOf(worker);
    const atMs = performance.now();
    nft(pid, cut);
    return { atMs, mend: async () => void nft(pid, 'delete table inet cut') };
  },
  async 'switched off'(worker) {
    const pids = processesOf(worker, [await pidOf(worker), await pidOf(`${worker}-containerd`)]);
    const atMs = performance.now();
    for (const pid of pids) kill(pid, 'SIGKILL');
    // Unmounts the worker's volumes too, because a real machine would lose its mounts.
    await waitFor('the processes to end', async () => pids.every((pid) => !isRunning(pid)));
    for (const target of mountsOf(worker)) execFileSync('umount', [target]);
    return { atMs, mend: () => cluster.up() };
  },
  async 'cut off, and its agent stands still'(worker) {
    const pid = await pidOf(worker);
    const atMs = performance.now();
    nft(pid, cut);
    kill(pid, 'SIGSTOP');
    return {
      atMs,
      async mend() {
        nft(pid, 'delete table inet cut');
        kill(pid, 'SIGCONT');
      },
    };
  },
  async 'cut off, and its agent is dead'(worker) {
    const [pid, containerd] = [await pidOf(worker), await pidOf(`${worker}-containerd`)];
    const atMs = performance.now();
    nft(containerd, cut);
    kill(pid, 'SIGKILL');
    return {
      atMs,
      async mend() {
        nft(containerd, 'delete table inet cut');
        await cluster.up();
      },
    };
  },
};

function kill(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

function isRunning(pid: number): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}

/**
 * Returns the PIDs of all processes that would run on the worker's machine, including the watchdog, the shims and all
 * pods.
 */
function processesOf(worker: string, first: readonly number[]): number[] {
  const found = execFileSync('ps', ['-eo', 'pid=,args='], { encoding: 'utf8' }).split('\n');
  const own = found.filter((line) => line.includes(cluster.dir) && new RegExp(`\\b${worker}\\b`).test(line));
  const { id } = JSON.parse(readFileSync(join(cluster.dir, 'cluster.json'), 'utf8')) as { id: string };
  const pods = found.filter((line) => isBelow(`/trimast-${id}-${worker}/kubepods`, Number(line.trim().split(' ')[0])));
  return [...new Set([...first, ...[...own, ...pods].map((line) => Number(line.trim().split(' ')[0]))])];
}

function isBelow(cgroup: string, pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/cgroup`, 'utf8').includes(cgroup);
  } catch {
    return false;
  }
}

function mountsOf(worker: string): string[] {
  const below = join(cluster.dir, 'data', worker);
  return readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[4] ?? '')
    .filter((target) => /\/(kubelet\/(pods|plugins)|pods)\//.test(target) && target.startsWith(`${below}/`))
    .reverse();
}

beforeAll(async () => {
  if (!postgres) return;
  await cluster.up('--masters', '1', '--workers', String(workers.length));
  await cluster.must('image', 'load', makePostgresImage(postgres, cluster.dir));
  for (const worker of workers) {
    const driver: FakeDriver = new FakeDriver({
      name: driverName,
      nodeId: worker,
      root,
      controllerCan: [ControllerCan.CREATE_DELETE_VOLUME, ControllerCan.PUBLISH_UNPUBLISH_VOLUME],
      onCall({ method, volume }) {
        if (method !== 'nodeStageVolume' && method !== 'nodePublishVolume') return;
        const others = [...holdersOf(driver.folderOf(volume))].filter((holder) => holder !== worker);
        if (others.length > 0) conflicts.push(`${method} on ${worker}, while ${others.join()} has ${volume}`);
      },
    });
    await driver.start(join(cluster.dir, 'data', worker, 'kubelet/plugins_registry'));
    drivers.push(driver);
  }
  await cluster.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: database }));
}, 300_000);

afterAll(async () => {
  for (const driver of drivers) driver.stop();
  await cluster.destroy();
});

test.skipIf(!postgres)(
  `a database moves to another node with its volume and all committed rows when its node fails, ${moves} times${postgres ? '' : ' (skipped: no PostgreSQL server)'}`,
  async () => {
    await waitFor('the database', async () => isReady(await pod()), 120_000);
    const host = (await cluster.kubectl('get service db -o jsonpath={.spec.clusterIP}')).trim();
    const volume = await cluster.kubectl('get pvc data-db-0 -o jsonpath={.spec.volumeName}');
    const times: { how: string; ms: number }[] = [];
    const acknowledged: number[] = [];
    for (let move = 0; move < moves; move++) {
      const [how, lose] = Object.entries(losses)[move % Object.keys(losses).length]!;
      const lost = (await pod()).spec!.nodeName!;
      const other = workers.find((worker) => worker !== lost)!;
      const client = { folder: postgres!, host, pid: await pidOf(other) };
      const writer = new SteadyWriter(client, move * 1_000_000 + 1);
      await waitFor('rows', async () => writer.acknowledged.length > 5, 60_000);
      // Confirms that `holdersOf` detects the node that has the volume, because the conflict check would otherwise pass
      // trivially.
      expect([...holdersOf(drivers[0]!.folderOf(volume))]).toEqual([lost]);
      const { atMs, mend } = await lose(lost);
      const before = writer.acknowledged.length;
      if (move === 0) await expectExplanation(lost, volume);
      await waitFor(`rows after ${lost} is ${how}`, async () => writer.acknowledged.length > before + 1, 180_000);
      const ms = Math.round(performance.now() - atMs);
      times.push({ how, ms });
      console.log(JSON.stringify({ move: move + 1, how, lost, ms }));
      expect((await pod()).spec?.nodeName).toBe(other);
      await mend();
      await waitFor('the node', async () => isReady(await cluster.json<Node>(`get node ${lost}`)), 120_000);
      await waitFor('the lease to be open again', () => isOpen(lost), 120_000);
      writer.stop();
      acknowledged.push(...writer.acknowledged);
      const kept = new Set((await query(client, 'select n from log')).map(Number));
      expect(acknowledged.filter((row) => !kept.has(row))).toEqual([]);
      expect(conflicts).toEqual([]);
    }
    const sorted = times.map(({ ms }) => ms).sort((a, b) => a - b);
    const [min, median, max] = [0, sorted.length >> 1, sorted.length - 1].map((index) => sorted[index]);
    console.log(JSON.stringify({ moves, rows: acknowledged.length, min, median, max }));
    expect(attachedTwice()).toEqual([]);
  },
  300_000 + moves * 300_000,
);

async function isOpen(node: string): Promise<boolean> {
  const { metadata } = await cluster.json<Node>(`get node ${node}`);
  return JSON.parse(metadata!.annotations!['trimast.io/volume-lease']!).state === 'open';
}

/** Checks that the pod, node and volume all explain what the failover is waiting for, and until when. */
async function expectExplanation(lost: string, volume: string): Promise<void> {
  const sentence = new RegExp(
    `Node ${lost} is not responding: its pods with volume ${volume} will be replaced at \\d\\d:\\d\\d:\\d\\d UTC`,
  );
  for (const about of ['pod db-0', `node ${lost}`, `pv ${volume}`])
    await waitFor(`describe ${about}`, async () => sentence.test(await cluster.kubectl(`describe ${about}`)), 60_000);
}

/**
 * Returns a message for each call in the driver's log that attached the volume while another node still had it
 * attached.
 */
function attachedTwice(): string[] {
  const faults: string[] = [];
  let holder: string | undefined;
  for (const { method, request } of readCalls(root)) {
    const node = String(request.nodeId);
    if (method === 'controllerPublishVolume') {
      if (holder !== undefined && holder !== node) faults.push(`attached to ${node} while it was at ${holder}`);
      holder = node;
    }
    if (method === 'controllerUnpublishVolume' && holder === node) holder = undefined;
  }
  return faults;
}
