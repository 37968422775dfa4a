/**
 * Containers write numbered lines while their logs are rotated constantly and the agent, containerd and the receiver
 * are killed. Every line must arrive. The pods are deleted as soon as they have written their last line.
 *
 * For a longer run with 10 pods, 100,000 lines per second in total, and 20 kills of each component:
 *
 *   TRIMAST_LOG_PODS=10 TRIMAST_LOG_RATE=100000 TRIMAST_LOG_SECONDS=600 TRIMAST_LOG_KILLS=20 \
 *     ./trimast test --e2e log-agent
 *
 * The test avoids two losses inside containerd, where the lines never reach a log file:
 * - When killed while copying, containerd loses up to 4 KiB that it has read. The pods therefore pause for that kill.
 * - containerd 1.6 loses the output of a container that exits while containerd is down. The pods therefore write their
 *   last line after all kills.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { ForwardReceiver } from '../../src/log-agent/receivers/forward.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const setting = (name: string, usual: number) => Number(process.env[`TRIMAST_LOG_${name}`] ?? usual);
const seconds = setting('SECONDS', 10);
const kills = setting('KILLS', 1);
const podNames = Array.from({ length: setting('PODS', 3) }, (_, index) => `pod-${index}`);
const roundsPerSecond = 2;
const rounds = seconds * roundsPerSecond;
const linesPerRound = Math.ceil(setting('RATE', 10_200) / podNames.length / roundsPerSecond);
const lastLine = rounds * linesPerRound;
const linesPerPod = lastLine + 1;
const sharedKey = 'of the receiver';
const limitMs = 180_000 + seconds * 2_000;

const cluster = new Cluster();
const logger = { info() {}, warn() {}, error() {}, debug() {} } as never;
/** For each pod, how often each line number has arrived. */
const counts = new Map(podNames.map((name) => [name, new Uint16Array(linesPerPod)]));
/** The number of distinct lines received. Recounting on every poll would slow the receiver. */
let arrived = 0;
let receiver: ForwardReceiver;
let port = 0;
/**
 * A directory shared with the pods. While the file `rest` exists, each pod pauses and writes its number of completed
 * rounds to a file with its name.
 */
const signs = mkdtempSync(join(tmpdir(), 'trimast-signs-'));

const rest = (name: string) => `while [ -e /signs/rest ]; do echo $r >/signs/${name}; sleep 0.1; done`;

const pod = (name: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, labels: { app: 'numbers' } },
  spec: {
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 0,
    containers: [
      {
        name: 'main',
        image: 'trimast.local/busybox',
        command: [
          'sh',
          '-c',
          `r=0; while [ $r -lt ${rounds} ]; do seq $((r * ${linesPerRound})) $((r * ${linesPerRound} + ${linesPerRound - 1})); r=$((r + 1)); sleep 0.5; ${rest(name)}; done; until [ -e /end ]; do ${rest(name)}; sleep 0.1; done; echo ${lastLine}`,
        ],
        volumeMounts: [{ name: 'signs', mountPath: '/signs' }],
      },
    ],
    volumes: [{ name: 'signs', hostPath: { path: signs } }],
  },
});

const pipeline = (address: string) => ({
  apiVersion: 'logs.trimast.io/v1',
  kind: 'LogPipeline',
  metadata: { name: 'numbers', namespace: 'kube-system' },
  spec: {
    pods: { selector: { matchLabels: { app: 'numbers' } } },
    output: {
      type: 'forward',
      servers: [`${address}:${port}`],
      sharedKey: { secretKeyRef: { name: 'receiver', key: 'key' } },
    },
  },
});

const apply = (...items: object[]) =>
  cluster.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
const member = async (name: string) => (await cluster.status()).members.find((one) => one.name === name)!;

async function listen(): Promise<void> {
  receiver = new ForwardReceiver({
    node: 'test',
    host: '0.0.0.0',
    port,
    sharedKey,
    logger,
    async take(records) {
      for (const { source, text } of records) {
        const of = counts.get(source.pod ?? '');
        if (of && of[Number(text)]!++ === 0) arrived++;
      }
    },
  });
  port = await receiver.listen();
}

/** Returns the address at which workers reach this machine. */
async function ownAddress(): Promise<string> {
  const network = (address: string) => address.slice(0, address.lastIndexOf('.'));
  const { address: worker } = await member('worker-1');
  const own = Object.values(networkInterfaces()).flatMap((all) => all ?? []);
  return own.find(({ address }) => network(address) === network(worker))!.address;
}

async function kill(name: string): Promise<void> {
  process.kill((await member(name)).pid!, 'SIGKILL');
}

/** Pauses the pods, and resolves when all their lines have arrived, so that containerd has nothing buffered. */
async function restPods(): Promise<void> {
  writeFileSync(join(signs, 'rest'), '');
  for (const name of podNames) {
    const sign = join(signs, name);
    rmSync(sign, { force: true });
    // Retries, because the file may be missing or empty for a moment.
    const over = await waitFor(`${name} to rest`, async () => Number(readFileSync(sign, 'utf8')) || undefined, limitMs);
    await waitFor(`the lines of ${name}`, async () => counts.get(name)![over * linesPerRound - 1]! > 0, limitMs);
  }
}

beforeAll(async () => {
  const settings = join(cluster.dir, 'agent.json');
  writeFileSync(settings, JSON.stringify({ housekeeping: { containerLogMaxBytes: 50_000, containerLogMaxFiles: 2 } }));
  await cluster.up('--masters', '1', '--workers', '1', '--agent-config', settings);
  await listen();
});

afterAll(async () => {
  await receiver?.close();
  await cluster.destroy();
  rmSync(signs, { recursive: true });
});

test(
  `all ${podNames.length * linesPerPod} numbered lines arrive despite rotations and kills`,
  async () => {
    await apply({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'receiver', namespace: 'kube-system' },
      stringData: { key: sharedKey },
    });
    await apply(pipeline(await ownAddress()), ...podNames.map(pod));
    await waitFor('the first lines', async () => arrived > 0, limitMs);
    for (let killed = 0; killed < kills; killed++) {
      await kill('worker-1');
      await cluster.must('start', 'worker-1');
      await restPods();
      await receiver.close();
      await kill('worker-1-containerd');
      rmSync(join(signs, 'rest'));
      await cluster.must('start', 'worker-1-containerd');
      await listen();
      if (killed < kills - 1) await sleep((seconds * 1_000) / kills);
    }
    for (const name of podNames)
      await waitFor(`${name} to end`, () => cluster.kubectl(`exec ${name} -- touch /end`), limitMs);
    await waitFor(
      'the pods to be over',
      async () => {
        const { items } = await cluster.json<{ items: Pod[] }>('get pods');
        return items.every(({ status }) => status?.phase === 'Succeeded');
      },
      limitMs,
    );
    await cluster.kubectl('delete pods --all --wait=false');
    await waitFor('all lines', async () => arrived === podNames.length * linesPerPod, limitMs).catch(() => undefined);
    // The first missing line of each pod, or -1.
    const missing = [...counts].map(([name, of]) => [name, of.indexOf(0)]);
    expect(missing).toEqual(podNames.map((name) => [name, -1]));
    await waitFor('the pipeline to say that it delivers', async () => {
      const { status } = await cluster.json<{ status?: { message?: string } }>(
        'get -n kube-system logpipeline numbers',
      );
      return status?.message === 'Delivers.';
    });
  },
  limitMs * 2,
);
