/**
 * Measures streams through kubectl, load balancer, master and agent to a container: `./trimast bench streams [MIB]`
 * (default 1024).
 *
 * - exec and cp in both directions, port-forward, and logs -f at up to 50 MB/s, each verified by SHA-256
 * - as a baseline, exec in both directions with containerd's own client on the node
 * - exec while other clients stop reading their streams, which must neither block other streams nor fill memory
 * - the time to restart the agent, with and without an open exec
 *
 * To measure another cluster, without the baseline and the restarts, run `KUBECONFIG=FILE TRIMAST_BENCH_IMAGE=NAME
 * ./trimast bench streams MIB other`. The image needs busybox's sh, tar, sha256sum and httpd.
 */
import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { get as httpGet, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { Cluster, waitFor } from '../e2e/support/cluster.ts';
import { processCpuSeconds } from './measure/cpu-time.ts';
import { describeMemory, largest, type ProcessMemory, processMemory } from './node/process-memory.ts';

const mib = Number(process.argv[2] ?? 1_024);
const isOther = process.argv[3] === 'other';
const image = process.env.TRIMAST_BENCH_IMAGE ?? 'trimast.local/busybox';
const kubeconfigOfOther = process.env.KUBECONFIG ?? '';
const slowReaders = 10;
const logMbPerSecond = 50;
const logSeconds = Math.min(20, Math.max(4, Math.round(mib / 50)));
const sampleMs = 200;

const cluster = new Cluster();
/** The directory is in memory if /dev/shm exists, like the container's volume, so that the disk is not measured. */
const folder = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'trimast-streams-'));
const kubeconfig = isOther ? kubeconfigOfOther : cluster.kubeconfig;
const pod = `
apiVersion: v1
kind: Pod
metadata: { name: streams }
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: main
    image: ${image}
    command: [sh, -c, "httpd -p 8080 -h /v; exec sleep infinity"]
    volumeMounts: [{ name: v, mountPath: /v }]
  volumes: [{ name: v, emptyDir: { medium: Memory } }]
`;
/** A script that prints a file of 1,000-byte lines at most ten times a second, for up to `logMbPerSecond` MB/s. */
const logScript = `yes $(printf %0999d 7) | head -c ${logMbPerSecond * 100_000} > /tmp/x; for i in $(seq ${logSeconds * 10}); do cat /tmp/x; sleep 0.1; done; sleep 5`;

const kubectl = (...args: string[]) => spawn('kubectl', ['--kubeconfig', kubeconfig, ...args]);

/** Runs kubectl and returns its output. Throws if it fails. */
async function run(...args: string[]): Promise<string> {
  const child = kubectl(...args);
  child.stdin.end();
  const errors: Buffer[] = [];
  child.stderr.on('data', (chunk) => errors.push(chunk));
  const output: Buffer[] = [];
  for await (const chunk of child.stdout) output.push(chunk);
  await ended(child);
  if (child.exitCode !== 0) throw new Error(`kubectl ${args.join(' ')}: ${Buffer.concat(errors)}`);
  return Buffer.concat(output).toString().trim();
}

function ended(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) resolve();
    else child.once('exit', () => resolve());
  });
}

async function digest(stream: AsyncIterable<Buffer>): Promise<{ sha256: string; bytes: number }> {
  const hash = createHash('sha256');
  let bytes = 0;
  for await (const chunk of stream) {
    hash.update(chunk);
    bytes += chunk.length;
  }
  return { sha256: hash.digest('hex'), bytes };
}

type Child = ChildProcessWithoutNullStreams;

interface Moved {
  readonly bytes: number;
  readonly isIntact: boolean;
}

interface Process {
  readonly name: string;
  readonly pid: number;
}

/** Tracks the peak resident memory and the CPU time of the cluster's processes. */
class Watch {
  readonly #processes: readonly Process[];
  readonly #most = new Map<string, ProcessMemory>();
  readonly #before = new Map<string, number>();
  readonly #timer: NodeJS.Timeout;

  constructor(processes: readonly Process[]) {
    this.#processes = processes;
    for (const one of processes) this.#before.set(one.name, processCpuSeconds(one.pid));
    this.#timer = setInterval(() => this.#sample(), sampleMs);
  }

  end(): string {
    clearInterval(this.#timer);
    this.#sample();
    return this.#processes
      .map(({ name, pid }) => {
        const seconds = (processCpuSeconds(pid) - this.#before.get(name)!).toFixed(1);
        return `${name} ${describeMemory(this.#most.get(name)!)}, ${seconds} s`;
      })
      .join(', ');
  }

  #sample(): void {
    for (const { name, pid } of this.#processes) {
      const now = processMemory(pid);
      this.#most.set(name, largest([this.#most.get(name) ?? now, now]));
    }
  }
}

let processes: Process[] = [];
let failures = 0;

async function measure(name: string, work: () => Promise<Moved>): Promise<void> {
  const watch = new Watch(processes);
  const startedMs = performance.now();
  const { bytes, isIntact } = await work();
  const seconds = (performance.now() - startedMs) / 1_000;
  if (!isIntact) failures++;
  const speed = `${Math.round(bytes / 1e6 / seconds)} MB/s (${Math.round(bytes / 1e6)} MB in ${seconds.toFixed(1)} s)`;
  console.log(`${name}: ${speed}, ${isIntact ? 'intact' : 'NOT INTACT'}; ${watch.end()}`);
}

/** Reads the stream, and checks its SHA-256 against `sha256`, the hash of the file in the container. */
async function compared(stream: AsyncIterable<Buffer>, sha256: string): Promise<Moved> {
  const got = await digest(stream);
  return { bytes: got.bytes, isIntact: got.sha256 === sha256 };
}

/**
 * Measures the throughput of a command's standard output and standard input. `exec` starts the command in the
 * container.
 */
async function execs(when: string, sha256: string, exec: (...command: string[]) => Child): Promise<void> {
  await measure(`exec, from the container${when}`, () => {
    const child = exec('cat', '/v/data');
    child.stdin.end();
    return compared(child.stdout, sha256);
  });
  await measure(`exec, into the container${when}`, async () => {
    const child = exec('sha256sum');
    void pipeline(createReadStream(join(folder, 'data')), child.stdin).catch(() => undefined);
    let printed = '';
    for await (const chunk of child.stdout) printed += chunk;
    return { bytes: mib * 2 ** 20, isIntact: printed.startsWith(sha256) };
  });
}

const throughCluster = (...command: string[]) => kubectl('exec', '-i', 'streams', '--', ...command);

/** Measures the same commands as `kubectl exec`, but started by containerd's own client on the node. */
async function bareExecs(sha256: string): Promise<void> {
  const id = await run('get', 'pod', 'streams', '-o', 'jsonpath={.status.containerStatuses[0].containerID}');
  const container = id.replace('containerd://', '');
  const client = ['--address', `${cluster.dir}/run/worker-1/cri.sock`, '--namespace', 'k8s.io'];
  let execId = 0;
  await execs(', containerd alone', sha256, (...command) =>
    spawn('ctr', [...client, 'tasks', 'exec', '--exec-id', `bare-${++execId}`, container, ...command]),
  );
}

async function transfers(sha256: string): Promise<void> {
  const file = join(folder, 'data');
  await measure('cp, from the container', async () => {
    await run('cp', 'streams:/v/data', join(folder, 'copy'));
    return compared(createReadStream(join(folder, 'copy')), sha256);
  });
  await measure('cp, into the container', async () => {
    await run('cp', file, 'streams:/v/copy');
    const printed = await run('exec', 'streams', '--', 'sha256sum', '/v/copy');
    return { bytes: mib * 2 ** 20, isIntact: printed.startsWith(sha256) };
  });
  const forward = kubectl('port-forward', 'pod/streams', ':8080');
  const port = await new Promise<number>((resolve) => {
    forward.stdout.on('data', (text) => resolve(Number(/:(\d+) ->/.exec(String(text))?.[1])));
  });
  await measure('port-forward, from the container', async () => {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      httpGet({ host: '127.0.0.1', port, path: '/data' }, resolve).on('error', reject);
    });
    return compared(response, sha256);
  });
  forward.kill();
}

async function logs(): Promise<void> {
  const expected = createHash('sha256');
  const tenth = Buffer.from(`${'7'.padStart(999, '0')}\n`.repeat(logMbPerSecond * 100));
  for (let i = 0; i < logSeconds * 10; i++) expected.update(tenth);
  const sha256 = expected.digest('hex');
  const overrides = { spec: { terminationGracePeriodSeconds: 0 } };
  const command = ['--restart=Never', `--overrides=${JSON.stringify(overrides)}`, '--', 'sh', '-c', logScript];
  await run('run', 'talker', `--image=${image}`, ...command);
  await run('wait', 'pod/talker', '--for=condition=Ready', '--timeout=60s');
  await measure(`logs -f, written at up to ${logMbPerSecond} MB/s`, async () => {
    const got = await digest(kubectl('logs', '-f', 'talker').stdout);
    return { bytes: got.bytes, isIntact: got.sha256 === sha256 };
  });
}

/**
 * Times an agent restart without and with an open exec session. The agent terminates open sessions when it stops, which
 * must not slow the restart.
 */
async function restarts(): Promise<void> {
  for (const what of ['nothing', 'an exec']) {
    const open = what === 'nothing' ? undefined : kubectl('exec', '-i', 'streams', '--', 'sleep', '1234');
    if (open) await waitFor('it', async () => (await run('exec', 'streams', '--', 'ps')).includes('sleep 1234'));
    const startedMs = performance.now();
    await cluster.must('restart', 'worker-1');
    console.log(`restart of the agent with ${what} open: ${((performance.now() - startedMs) / 1_000).toFixed(2)} s`);
    open?.kill();
  }
}

try {
  if (!isOther) {
    await cluster.up('--masters', '1', '--workers', '1');
    const { members } = await cluster.status();
    processes = members.flatMap(({ name, pid }) => (pid === undefined ? [] : [{ name, pid }]));
  }
  const apply = kubectl('apply', '-f', '-');
  apply.stdin.end(pod);
  await ended(apply);
  await run('wait', 'pod/streams', '--for=condition=Ready', '--timeout=60s');
  await run('exec', 'streams', '--', 'sh', '-c', `head -c ${mib * 2 ** 20} /dev/urandom > /v/data`);
  const [sha256 = ''] = (await run('exec', 'streams', '--', 'sha256sum', '/v/data')).split(' ');
  await pipeline(kubectl('exec', 'streams', '--', 'cat', '/v/data').stdout, createWriteStream(join(folder, 'data')));
  await execs('', sha256, throughCluster);
  if (!isOther) await bareExecs(sha256);
  await transfers(sha256);
  await logs();
  const slow = Array.from({ length: slowReaders }, () => kubectl('exec', 'streams', '--', 'cat', '/v/data'));
  await waitFor(
    'the slow readers',
    async () => (await run('exec', 'streams', '--', 'ps')).split('cat /v/data').length > slowReaders,
  );
  await execs(`, beside ${slowReaders} clients that do not read`, sha256, throughCluster);
  for (const child of slow) child.kill();
  if (!isOther) await restarts();
} finally {
  if (isOther) await run('delete', 'pod', 'streams', 'talker', '--ignore-not-found', '--wait=false');
  else await cluster.destroy();
  rmSync(folder, { recursive: true, force: true });
}
process.exitCode = failures === 0 ? 0 : 1;
