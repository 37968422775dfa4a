/**
 * Measures an agent's resource use: `./trimast bench agent-memory [PODS]` (default 100). Needs root.
 *
 * Reports resident memory and CPU time, first when idle and then with PODS pods. Each pod has an HTTP readiness probe
 * and a TCP liveness probe, at the default period of 10 seconds. `anonymous` is the agent's private memory. The rest is
 * file-backed pages, which all agents and masters on a machine share.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../e2e/support/cluster.ts';
import { connect } from '../e2e/support/writer.ts';
import type { Pod } from '../src/api/generated/types/core-v1.ts';
import { resources } from '../src/api/types.ts';
import { processCpuSeconds } from './measure/cpu-time.ts';
import { machineLoad } from './node/machine-load.ts';
import { PodWatch } from './node/pod-times.ts';
import { describeMemory, type ProcessMemory, processMemory } from './node/process-memory.ts';
import { save } from './node/results.ts';

const pods = Number(process.argv[2] ?? 100);
const bar = { cpuPercent: 3 };
/**
 * Long enough for the C library to return free memory. The agent triggers that 10 seconds after it starts, and then
 * every minute.
 */
const settleMs = Number(process.env.TRIMAST_SETTLE_MS ?? 75_000);
const cpuMs = 30_000;

const cluster = new Cluster();

interface Memory extends ProcessMemory {
  readonly threads: number;
}

function memoryOf(pid: number): Memory {
  const text = readFileSync(`/proc/${pid}/status`, 'utf8');
  return { ...processMemory(pid), threads: Number(/^Threads:\s+(\d+)/m.exec(text)?.[1]) };
}

async function cpuPercent(pid: number): Promise<number> {
  const [startedMs, before] = [performance.now(), processCpuSeconds(pid)];
  await sleep(cpuMs);
  return Math.round((1e6 * (processCpuSeconds(pid) - before)) / (performance.now() - startedMs)) / 10;
}

const pod = (name: string): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: 'default' },
  spec: {
    terminationGracePeriodSeconds: 0,
    containers: [
      {
        name: 'main',
        image: 'trimast.local/busybox',
        command: ['httpd', '-f', '-p', '8080', '-h', '/etc'],
        readinessProbe: { httpGet: { path: '/hostname', port: 8080 } },
        livenessProbe: { tcpSocket: { port: 8080 } },
      },
    ],
  },
});

const say = (what: string, memory: Memory, cpu: number) =>
  console.log(`${what}: ${describeMemory(memory)}; ${memory.threads} threads; ${cpu} % of a core`);

try {
  await cluster.up('--masters', '1', '--workers', '1');
  const load = machineLoad();
  const pid = (await cluster.status()).members.find(({ name }) => name === 'worker-1')!.pid!;
  await sleep(settleMs);
  const idle = memoryOf(pid);
  const idleCpu = await cpuPercent(pid);
  say('idle', idle, idleCpu);

  const client = connect(cluster.kubeconfig);
  const watch = await PodWatch.start(client, 'default');
  const names = Array.from({ length: pods }, (_, i) => `probed-${i}`);
  await Promise.all(names.map((name) => client.create(resources.pods, pod(name))));
  await watch.until(() => names.every((name) => watch.of(name).readyMs !== undefined));
  say(`${pods} pods just Ready`, memoryOf(pid), 0);
  await sleep(settleMs);
  const busy = memoryOf(pid);
  const busyCpu = await cpuPercent(pid);
  say(`${pods} probed pods`, busy, busyCpu);
  await watch.stop();
  client.close();

  const met = busyCpu <= bar.cpuPercent;
  console.log(`bar: ${bar.cpuPercent} % of a core: ${met ? 'met' : 'MISSED'}; ${load()}`);
  save('agent', {
    pods,
    machine: load(),
    idle: { ...idle, cpuPercent: idleCpu },
    withPods: { ...busy, cpuPercent: busyCpu },
  });
  process.exitCode = met ? 0 : 1;
} finally {
  await cluster.destroy();
}
