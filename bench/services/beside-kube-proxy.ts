/**
 * Compares an agent's service proxy with kube-proxy in nftables mode. Each runs in a worker's network namespace, with
 * the same Services from the same API server. Both are measured by where connections go (prober.ts): from process start
 * until a sample of Services has endpoints, and from an endpoint's write until connections reach it. Only one proxy is
 * busy at a time.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { proxyConfig } from '../../e2e/stock/files.ts';
import { Cluster } from '../../e2e/support/cluster.ts';
import { stockKubeconfig } from '../../e2e/support/stock-components.ts';
import { connect } from '../../e2e/support/writer.ts';
import type { Service } from '../../src/api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../../src/api/types.ts';
import { statFields, ticksPerSecond } from '../measure/cpu-time.ts';
import { endpoint, endpointsOf, namespace, service, slice, sliceName } from './objects.ts';
import type { Question } from './prober.ts';

const writers = 32;
/** The number of Services that are probed to detect the end of the initial sync. */
const samples = 20;
const timeoutMs = 180_000;
/** The agent gets more changes than kube-proxy, which needs many seconds for each. */
const ownChanges = 100;
const settleMs = 10_000;
/**
 * The pause between changes. kube-proxy syncs at most once a second, so a shorter pause would add its rate limit to the
 * measured time.
 */
const pauseMs = { trimast: 50, 'kube-proxy': 1_200 };

export interface SideFigures {
  readonly firstSyncMs: number;
  /** The times from the start of the API write until connections reach the endpoint. */
  readonly changeMs: readonly number[];
  /** The CPU time per change, including the proxy's child processes. */
  readonly cpuMsPerChange: number;
}

interface Options {
  readonly services: number;
  readonly endpoints: number;
  readonly changes: number;
  /** The directory that holds kube-proxy. */
  readonly bin: string;
}

export async function besideKubeProxy(options: Options): Promise<{ trimast: SideFigures; kubeProxy: SideFigures }> {
  const cluster = new Cluster();
  const children: ChildProcess[] = [];
  try {
    await cluster.up('--masters', '1', '--workers', '2');
    const addresses = await fill(cluster, options);
    const pidOf = async (name: string) => (await cluster.status()).members.find((member) => member.name === name)!.pid!;
    const [first, second] = [await Node.of(await pidOf('worker-1')), await Node.of(await pidOf('worker-2'))];
    children.push(first.prober, second.prober);
    const forget = async (name: string, { net }: Node) => {
      await cluster.must('kill', name);
      execFileSync('nsenter', [net, 'nft', 'delete', 'table', 'ip', 'trimast-services']);
    };
    await forget('worker-1', first);
    await forget('worker-2', second);

    const kubeconfig = await stockKubeconfig('system:kube-proxy', cluster);
    const config = join(cluster.dir, 'kube-proxy.json');
    writeFileSync(config, proxyConfig(kubeconfig, '10.244.0.0/16'));
    const flags = [`--config=${config}`, '--hostname-override=worker-2'];
    const peer = spawn('nsenter', [second.net, join(options.bin, 'kube-proxy'), ...flags], { stdio: 'ignore' });
    children.push(peer);
    const all = { ...options, cluster, addresses };
    const kubeProxy = await measure(second, peer.pid!, 'kube-proxy', second.synced(addresses), all);
    peer.kill('SIGKILL');

    // Restart both agents and wait, so that worker-2's agent is idle during the measurement. Probing starts before the
    // second `up`, because `up` can return well after the nftables rules are in place.
    await cluster.up();
    await pause(settleMs);
    await forget('worker-1', first);
    const synced = first.synced(addresses);
    await cluster.up();
    const trimast = await measure(first, await pidOf('worker-1'), 'trimast', synced, { ...all, changes: ownChanges });
    return { trimast, kubeProxy };
  } finally {
    for (const child of children) child.kill('SIGKILL');
    await cluster.destroy();
  }
}

/** Creates the Services and returns their addresses. The TCP Services that are changed later get one endpoint each. */
async function fill(cluster: Cluster, { services, endpoints, changes }: Options): Promise<string[]> {
  const client = connect(cluster.kubeconfig);
  await client.create(resources.namespaces, { metadata: { name: namespace } } as TypedObject);
  const addresses: string[] = [];
  const single = new Set(Array.from({ length: Math.max(changes, ownChanges) }, (_, i) => changed(i, services)));
  let next = 0;
  const write = async (): Promise<void> => {
    for (let number = next++; number < services; number = next++) {
      const { spec } = await client.create<Service>(resources.services, service(number));
      addresses[number] = spec!.clusterIP!;
      const its = endpointsOf(number, endpoints).slice(0, single.has(number) ? 1 : endpoints);
      await client.create(resources.endpointSlices, slice(number, its));
    }
  };
  await Promise.all(Array.from({ length: writers }, write));
  client.close();
  return addresses;
}

/**
 * Returns the number of the Service that change `i` modifies. The number is a multiple of three, because only such
 * Services use TCP.
 */
function changed(i: number, services: number): number {
  return ((i * 7_919) % Math.floor(services / 3)) * 3;
}

interface All extends Options {
  readonly cluster: Cluster;
  readonly addresses: readonly string[];
}

async function measure(
  node: Node,
  pid: number,
  name: keyof typeof pauseMs,
  syncedSeconds: Promise<number>,
  { cluster, addresses, services, changes }: All,
): Promise<SideFigures> {
  const firstSyncMs = ((await syncedSeconds) - Number(statFields(pid)[19]) / ticksPerSecond) * 1_000;
  const client = connect(cluster.kubeconfig);
  const changeMs: number[] = [];
  await pause(3_000);
  const before = cpuSeconds(pid);
  for (let i = 0; i < changes; i++) {
    const number = changed(i, services);
    const address = `10.${name === 'trimast' ? 200 : 201}.${i >> 8}.${i & 255}`;
    const beganMs = performance.now();
    const seen = node.reaches([{ clusterIp: addresses[number]!, endpoint: address }]);
    const endpoints = [endpoint(address, 'n0')];
    await client.patch(resources.endpointSlices, { namespace, name: sliceName(number) }, 'merge', { endpoints });
    await seen;
    changeMs.push(performance.now() - beganMs);
    await pause(pauseMs[name]);
  }
  client.close();
  const cpuMsPerChange = ((cpuSeconds(pid) - before) * 1_000) / changes;
  return { firstSyncMs, changeMs, cpuMsPerChange };
}

/** The network namespace of a worker, which its prober keeps alive. */
class Node {
  readonly prober: ChildProcess;
  readonly net: string;

  private constructor(pid: number) {
    const program = [process.execPath, join(import.meta.dirname, 'prober.ts')];
    this.prober = spawn('nsenter', [`--net=/proc/${pid}/ns/net`, ...program], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    this.net = `--net=/proc/${this.prober.pid}/ns/net`;
  }

  static async of(pid: number): Promise<Node> {
    const node = new Node(pid);
    await once(node.prober, 'message');
    return node;
  }

  /**
   * Waits until an evenly spaced sample of Services has endpoints. Returns the machine's uptime at that moment, in
   * seconds.
   */
  async synced(addresses: readonly string[]): Promise<number> {
    const last = addresses.length - 1;
    const numbers = Array.from({ length: samples }, (_, i) => Math.floor((i * last) / (samples - 1) / 3) * 3);
    await this.reaches(numbers.map((number) => ({ clusterIp: addresses[number]! })));
    return Number(readFileSync('/proc/uptime', 'utf8').split(' ')[0]);
  }

  /** Resolves when a connection to each ClusterIP has reached the given endpoint, or any endpoint if none is given. */
  async reaches(questions: readonly Question[]): Promise<void> {
    this.prober.send(questions);
    await once(this.prober, 'message', { signal: AbortSignal.timeout(timeoutMs) });
  }
}

/** Returns the process's CPU time, including its exited children. */
function cpuSeconds(pid: number): number {
  return (
    statFields(pid)
      .slice(11, 15)
      .reduce((sum, ticks) => sum + Number(ticks), 0) / ticksPerSecond
  );
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
