/**
 * Measures how fast an image spreads from one node to all others: `./trimast bench images [WORKERS] [MIB] [MBIT]`
 * (default 10 workers, 1,024 MiB, 1,000 Mbit/s on each node's link). Needs root. Every node writes the image twice, so
 * the shared disk is the bottleneck unless TMPDIR is in memory.
 *
 * The baseline is the transfer of an image of the same size to a single node. The target for all nodes is twice that
 * time, with no registry requests except to resolve the tag.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster } from '../e2e/support/cluster.ts';
import { Origin } from './images/origin.ts';
import { processCpuSeconds } from './measure/cpu-time.ts';
import { machineLoad } from './node/machine-load.ts';
import { save } from './node/results.ts';

const [workers, mib, mbit] = [10, 1_024, 1_000].map((usual, i) => Number(process.argv[2 + i] ?? usual)) as [
  number,
  number,
  number,
];
const bar = 2;
const layers = 4;

const cluster = new Cluster();
const folder = mkdtempSync(join(tmpdir(), 'trimast-bench-images-'));
const origin = new Origin(join(folder, 'origin'));

/** Limits each node's outgoing bandwidth, to all destinations together. */
function limitLinks(): void {
  const { members } = JSON.parse(readFileSync(join(cluster.dir, 'cluster.json'), 'utf8')) as {
    members: { kind: string; namespace?: string }[];
  };
  const limit = ['root', 'tbf', 'rate', `${mbit}mbit`, 'burst', '1mb', 'latency', '50ms'];
  for (const { kind, namespace } of members)
    if (kind === 'agent' && namespace)
      execFileSync('ip', ['netns', 'exec', namespace, 'tc', 'qdisc', 'add', 'dev', 'eth0', ...limit]);
}

/** Returns the total CPU seconds that the members of this kind have used. */
async function processorSeconds(kind: string): Promise<number> {
  const { members } = await cluster.status();
  return members
    .filter((member) => member.kind === kind && member.pid !== undefined)
    .reduce((sum, { pid }) => sum + processCpuSeconds(pid!), 0);
}

/**
 * Prefetches the image to `nodes`. Returns the elapsed seconds, and the CPU seconds of the agents and of containerd per
 * GiB and node.
 */
async function fetchTo(image: string, nodes: readonly string[]) {
  const use = async () => Promise.all(['agent', 'containerd'].map(processorSeconds));
  const before = await use();
  const startedMs = performance.now();
  await cluster.must('image', 'prefetch', image, '--nodes', nodes.join());
  const seconds = (performance.now() - startedMs) / 1_000;
  const after = await use();
  const [agent, containerd] = after.map((value, i) => ((value - before[i]!) * 1_024) / mib / nodes.length);
  return { seconds, agent: agent!, containerd: containerd! };
}

try {
  await cluster.up('--masters', '1', '--workers', String(workers));
  const { members } = await cluster.status();
  const host = members.find(({ kind }) => kind === 'lb')!.address;
  const at = `${host}:5000`;
  await origin.listen(host, 5_000);
  mkdirSync(join(cluster.dir, 'config/registries', at), { recursive: true });
  writeFileSync(join(cluster.dir, 'config/registries', at, 'hosts.toml'), `server = "http://${at}"\n`);
  for (const name of ['bench/one', 'bench/all']) {
    await origin.addImage(name, '1', mib, layers);
    await fetchTo(`${at}/${name}:1`, ['worker-1']);
  }
  // Both images are now on worker-1, so from here on the registry should only be asked to resolve tags.
  limitLinks();
  origin.asked = [];
  const load = machineLoad();
  const names = Array.from({ length: workers - 1 }, (_, i) => `worker-${i + 2}`);
  const one = await fetchTo(`${at}/bench/one:1`, names.slice(0, 1));
  const all = await fetchTo(`${at}/bench/all:1`, names);
  const fetches = origin.asked.filter((line) => line.startsWith('GET /v2/bench/')).length;
  const times = all.seconds / one.seconds;
  const result = { workers, mib, mbit, one, all, times, fetches, load: load() };
  const cost = ({ agent, containerd }: typeof one) => `agents ${agent.toFixed(1)}, containerd ${containerd.toFixed(1)}`;
  console.log(
    `${mib} MiB at ${mbit} Mbit/s: one node ${one.seconds.toFixed(1)} s, ${names.length} nodes ${all.seconds.toFixed(1)} s, ` +
      `${times.toFixed(2)} times as long (bar ${bar}); ${fetches} fetches from the registry (bar 0); ${result.load}\n` +
      `processor seconds per GiB and node: one ${cost(one)}; all ${cost(all)}`,
  );
  save('images', result);
  if (times > bar || fetches > 0) process.exitCode = 1;
} finally {
  origin.close();
  await cluster.destroy();
  rmSync(folder, { recursive: true, force: true });
}
