/**
 * Measures the time until many pods on one node are Ready, compared with the bare CRI calls for as many pods:
 * `./trimast bench pods-at-once [PODS] [ROUNDS] [MASTERS]` (default 100, 3 and 3). Needs root.
 *
 * The two variants alternate on two workers of one cluster; the second worker's agent is stopped. All create requests
 * are sent at once, and so are the bare calls.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../e2e/support/cluster.ts';
import { connect } from '../e2e/support/writer.ts';
import type { Pod } from '../src/api/generated/types/core-v1.ts';
import { resources } from '../src/api/types.ts';
import { type BarePod, BarePods } from './node/bare-pods.ts';
import { machineLoad } from './node/machine-load.ts';
import { PodWatch } from './node/pod-times.ts';
import { quantiles, save } from './node/results.ts';

const pods = Number(process.argv[2] ?? 100);
const rounds = Number(process.argv[3] ?? 3);
const masters = Number(process.argv[4] ?? 3);
const barRatio = 1.3;
const pauseMs = 2_000;

const cluster = new Cluster();
const socketOf = (worker: string) => `${cluster.dir}/run/${worker}/cri.sock`;
const pod = (name: string, nodeName: string): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: 'default' },
  spec: {
    nodeName,
    terminationGracePeriodSeconds: 0,
    containers: [{ name: 'main', image: 'trimast.local/busybox', command: ['sleep', 'infinity'] }],
  },
});

async function startBare(bare: BarePods): Promise<number> {
  const startedMs = performance.now();
  const started: BarePod[] = await Promise.all(Array.from({ length: pods }, () => bare.start()));
  const tookMs = performance.now() - startedMs;
  await Promise.all(started.map((one) => bare.remove(one)));
  return tookMs;
}

const results: { bareMs: number; readyMs: number; firstMs: number }[] = [];
try {
  await cluster.up('--masters', String(masters), '--workers', '2');
  const client = connect(cluster.kubeconfig);
  const watch = await PodWatch.start(client, 'default');
  await client.create(resources.pods, pod('template', 'worker-2'));
  await watch.until(() => watch.of('template').runningMs !== undefined);
  const bare = await BarePods.like('template', socketOf('worker-2'));
  await cluster.must('kill', 'worker-2');
  const load = machineLoad();
  for (let round = 1; round <= rounds; round++) {
    const bareMs = await startBare(bare);
    await sleep(pauseMs);
    const names = Array.from({ length: pods }, (_, i) => `round-${round}-${i}`);
    const startedMs = performance.now();
    await Promise.all(names.map((name) => client.create(resources.pods, pod(name, 'worker-1'))));
    await watch.until(() => names.every((name) => watch.of(name).readyMs !== undefined));
    const ready = names.map((name) => watch.of(name).readyMs! - startedMs);
    const result = { bareMs, readyMs: Math.max(...ready), firstMs: Math.min(...ready) };
    results.push(result);
    console.log(
      `round ${round}: bare calls ${Math.round(bareMs)} ms; all Ready ${Math.round(result.readyMs)} ms, first after ${Math.round(result.firstMs)} ms; ` +
        `ratio ${(result.readyMs / bareMs).toFixed(2)}`,
    );
    if (round === rounds) break;
    await client.deleteCollection(resources.pods, { namespace: 'default', fieldSelector: 'spec.nodeName=worker-1' });
    await watch.until(() => names.every((name) => watch.of(name).goneMs !== undefined));
    await sleep(pauseMs);
  }
  const busy = load();
  bare.close();
  await watch.stop();
  client.close();
  const { p50: ratio } = quantiles(results.map(({ readyMs, bareMs }) => (100 * readyMs) / bareMs));
  const met = ratio / 100 <= barRatio;
  console.log(`${pods} pods at once, ${masters} masters; ${busy}`);
  console.log(`median ratio ${(ratio / 100).toFixed(2)} (bar ${barRatio}: ${met ? 'met' : 'MISSED'})`);
  save('pods at once', { pods, masters, busy, rounds: results, ratio: ratio / 100 });
  process.exitCode = met ? 0 : 1;
} finally {
  await cluster.destroy();
}
