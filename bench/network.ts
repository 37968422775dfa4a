/**
 * Disturbs the network of a two-worker cluster: `./trimast bench network`. Needs root. Measures how soon a new
 * Service's name resolves, how many DNS queries are lost while agents restart or are killed, and how soon deleted
 * rules, routes and devices are repaired. Results are saved as `network.json`.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, release, tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { processesWith } from '../e2e/stock/programs.ts';
import { Cluster } from '../e2e/support/cluster.ts';
import { connect } from '../e2e/support/writer.ts';
import type { Event } from '../src/api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../src/api/types.ts';
import type { DnsReport } from './network/dns-load.ts';
import { writeResults } from './write-results.ts';

const run = promisify(execFile);
const dns = '10.96.0.10';
const name = 'kubernetes.default.svc.cluster.local';
const questionsPerSecond = 100;
const newNames = 30;
const repairRounds = 5;
const workers = ['worker-1', 'worker-2'] as const;
/** Unique `sleep` arguments that identify the process of each worker's pod. */
const marks = { 'worker-1': '864001', 'worker-2': '864002' } as const;

const cluster = new Cluster();
const folder = mkdtempSync(join(tmpdir(), 'trimast-bench-'));
const results: Record<string, unknown> = {};
const note = (what: string, figures: unknown) => {
  results[what] = figures;
  console.log(`${what}: ${JSON.stringify(figures)}`);
};

async function podOn(worker: keyof typeof marks): Promise<string> {
  const pod = {
    metadata: { name: `client-${worker}`, namespace: 'default' },
    spec: {
      nodeName: worker,
      terminationGracePeriodSeconds: 0,
      containers: [{ name: 'main', image: 'trimast.local/busybox', command: ['sleep', marks[worker]] }],
    },
  };
  await cluster.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'Pod', ...pod }));
  await cluster.kubectl(`wait --for=condition=Ready pod/client-${worker} --timeout=60s`);
  return `--net=/proc/${processesWith(marks[worker])[0]}/ns/net`;
}

async function underLoad(pods: readonly string[], work: () => Promise<unknown>): Promise<DnsReport[]> {
  const script = join(import.meta.dirname, 'network/dns-load.ts');
  const loads = pods.map((net) =>
    spawn('nsenter', [net, process.execPath, script, dns, name, String(questionsPerSecond)], {
      stdio: ['pipe', 'pipe', 'ignore'],
    }),
  );
  await Promise.all(loads.map((load) => once(load.stdout, 'data')));
  await work();
  await pause(1_000);
  return Promise.all(
    loads.map(async (load) => {
      load.stdin.end();
      return JSON.parse(Buffer.concat(await load.stdout.toArray()).toString()) as DnsReport;
    }),
  );
}

/** Returns the milliseconds from the API's response until the Service's name resolves in a pod. */
async function newName(net: string, number: number): Promise<number> {
  const client = connect(cluster.kubeconfig);
  const service = { metadata: { name: `new-${number}`, namespace: 'default' }, spec: { ports: [{ port: 80 }] } };
  const asker = spawn(
    'nsenter',
    [net, process.execPath, join(import.meta.dirname, 'network/until-named.ts'), dns, `new-${number}`],
    { stdio: ['ignore', 'pipe', 'ignore'] },
  );
  await once(asker.stdout, 'data');
  await client.create(resources.services, service as TypedObject);
  const createdMs = Date.now();
  const [namedMs] = await once(asker.stdout, 'data');
  client.close();
  return Math.max(0, Number(namedMs) - createdMs);
}

interface Fault {
  readonly harm: string;
  /**
   * A shell command that prints the affected state. The fault counts as repaired when the output is the same as before
   * the fault.
   */
  readonly look: string;
}
const rules = "nft list ruleset | grep -vE 'counter|handle|expires' | sort | sha1sum";
const links = 'ip -o address show | grep -vE "veth|_lft" | sort; ip route show proto 84; ip -6 route show proto 84';
const faults: Record<string, Fault> = {
  'all rules flushed': { harm: 'nft flush ruleset', look: rules },
  'the table of Services deleted': { harm: 'nft delete table ip trimast-services', look: rules },
  'the VXLAN device deleted': {
    harm: 'ip link delete trimast-vx',
    look: 'ip -o link show trimast-vx | wc -l; ip route show proto 84',
  },
  'routes to other nodes deleted': { harm: 'ip route flush proto 84; ip -6 route flush proto 84', look: links },
  'the link down and up': { harm: 'ip link set eth0 down; ip link set eth0 up', look: 'ip route show proto 84' },
};

async function repair(node: string, { harm, look }: Fault): Promise<number> {
  const looked = async () => (await run('nsenter', [node, 'sh', '-c', look])).stdout;
  const whole = await looked();
  await run('nsenter', [node, 'sh', '-c', harm]);
  const beganMs = performance.now();
  while ((await looked()) !== whole) {
    if (performance.now() - beganMs > 30_000) throw new Error(`not repaired: ${harm}\n${whole}\n${await looked()}`);
    await pause(10);
  }
  return Math.round(performance.now() - beganMs);
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

try {
  // Force the overlay, because nodes on the same link would not use tunnels.
  const settings = join(folder, 'agent.json');
  writeFileSync(settings, JSON.stringify({ overlay: 'always' }));
  await cluster.up('--masters', '1', '--workers', '2', '--ip-family', 'dual', '--agent-config', settings);
  const pods = [await podOn('worker-1'), await podOn('worker-2')];
  const named: number[] = [];
  for (let i = 0; i < newNames; i++) named.push(await newName(pods[i % 2]!, i));
  note(
    'ms until a new Service has its name',
    named.sort((a, b) => a - b),
  );
  const each = (command: (worker: string) => Promise<unknown>) => async () => {
    for (const worker of workers) await command(worker);
  };
  note(
    'agents restarted',
    await underLoad(
      pods,
      each((worker) => cluster.must('restart', worker)),
    ),
  );
  const killed = each(async (worker) => {
    await cluster.must('kill', worker);
    await cluster.up();
  });
  note('agents killed', await underLoad(pods, killed));
  const { members } = await cluster.status();
  const node = `--net=/proc/${members.find((member) => member.name === 'worker-1')!.pid}/ns/net`;
  await pause(3_000);
  for (const [what, fault] of Object.entries(faults)) {
    const times: number[] = [];
    for (let round = 0; round < repairRounds; round++) {
      times.push(await repair(node, fault));
      await pause(1_000);
    }
    note(`ms until repaired: ${what}`, times);
  }
  const { items } = await cluster.json<{ items: Event[] }>('get events -n default');
  const events = items.filter(({ reason }) => reason === 'NetworkRepaired');
  note('events', [...new Set(events.map(({ message }) => message))]);
  const machine = { cpus: cpus().length, model: cpus()[0]?.model, kernel: release(), node: process.version };
  writeResults('network.json', { date: new Date().toISOString(), machine, results });
} finally {
  rmSync(folder, { recursive: true });
  await cluster.destroy();
}
