/**
 * Measures the time that Trimast adds to containerd's pod start: `./trimast bench pod-start [PODS] [MASTERS]` (default
 * 100 and 3). Needs root.
 *
 * It alternates between a pod created through the API on one worker, and the same three CRI calls on another worker
 * whose agent is stopped. The image is already present. A pod's time runs from the create request to the watch event
 * with phase Running. The overhead is the difference from the preceding bare start. containerd's events, which are the
 * same in both cases, show in which step the overhead arises.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, waitFor } from '../e2e/support/cluster.ts';
import { connect } from '../e2e/support/writer.ts';
import type { Pod } from '../src/api/generated/types/core-v1.ts';
import { resources } from '../src/api/types.ts';
import { BarePods } from './node/bare-pods.ts';
import { ContainerdSteps } from './node/containerd-steps.ts';
import { machineLoad } from './node/machine-load.ts';
import { PodWatch } from './node/pod-times.ts';
import { quantiles, save } from './node/results.ts';

const pods = Number(process.argv[2] ?? 100);
const masters = Number(process.argv[3] ?? 3);
const bar = { p50: 30, p99: 80 };
const warmUp = 5;
/** Long enough for the cleanup after a pod's removal to finish. */
const pauseMs = 150;

const pod = (name: string, nodeName?: string): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: 'default' },
  spec: {
    ...(nodeName && { nodeName }),
    terminationGracePeriodSeconds: 0,
    containers: [{ name: 'main', image: 'trimast.local/busybox', command: ['sleep', 'infinity'] }],
  },
});

const cluster = new Cluster();
const socketOf = (worker: string) => `${cluster.dir}/run/${worker}/cri.sock`;
/**
 * The names of the five intervals between the first request, containerd's four events, and the end of the pod's start.
 */
const stretches = [
  'until the sandbox is created',
  'until it runs',
  'until the container is created',
  'until it runs',
  'to the end',
];
/**
 * The indexes of the intervals in which containerd starts nothing. Extra time in these intervals is counted as
 * Trimast's overhead, because other load on the machine affects them least.
 */
const idleStretches = [0, 2, 4];
const marks: number[][] = [];
const bareMarks: number[][] = [];
const creations: number[] = [];
const bindings: number[] = [];
const bare: number[] = [];
const calls: (readonly number[])[] = [];
const whole: number[] = [];
const sinceBound: number[] = [];

/** Returns the durations between the start, the four events and the end. */
function lengths(beginMs: number, events: readonly number[], endMs: number): number[] {
  const points = [beginMs, ...events.slice(0, 4), endMs];
  return points.slice(1).map((atMs, i) => atMs - points[i]!);
}

try {
  await cluster.up('--masters', String(masters), '--workers', '2');
  const client = connect(cluster.kubeconfig);
  const watch = await PodWatch.start(client, 'default');
  await client.create(resources.pods, pod('template', 'worker-2'));
  await watch.until(() => watch.of('template').runningMs !== undefined);
  const barePods = await BarePods.like('template', socketOf('worker-2'));
  await cluster.must('kill', 'worker-2');
  await cluster.kubectl('cordon worker-2');
  const steps = new ContainerdSteps(socketOf('worker-1'));
  const bareSteps = new ContainerdSteps(socketOf('worker-2'));
  await waitFor('the service account', () =>
    client.get(resources.serviceAccounts, { namespace: 'default', name: 'default' }),
  );
  const load = machineLoad();
  for (let i = -warmUp; i < pods; i++) {
    bareSteps.take();
    const started = await barePods.start();
    await barePods.remove(started);
    await sleep(pauseMs);
    steps.take();
    const name = `pod-${i + warmUp}`;
    const sentMs = performance.now();
    await client.create(resources.pods, pod(name));
    const answeredMs = performance.now();
    const times = watch.of(name);
    await watch.until(() => watch.of(name).runningMs !== undefined);
    const { boundMs = 0, runningMs = 0 } = { ...times, ...watch.of(name) };
    await client.delete(resources.pods, { namespace: 'default', name });
    await watch.until(() => watch.of(name).goneMs !== undefined);
    await sleep(pauseMs);
    if (i < 0) continue;
    const bareMs = started.callsMs.reduce((sum, ms) => sum + ms, 0);
    calls.push(started.callsMs);
    bare.push(bareMs);
    creations.push(answeredMs - sentMs);
    bindings.push(boundMs - sentMs);
    bareMarks.push(lengths(started.startedMs, bareSteps.take(), started.startedMs + bareMs));
    marks.push(lengths(sentMs, steps.take(), runningMs));
    whole.push(runningMs - sentMs);
    sinceBound.push(runningMs - boundMs);
  }
  const busy = load();
  steps.close();
  bareSteps.close();
  barePods.close();
  await watch.stop();
  client.close();

  const added = whole.map((ms, i) => ms - bare[i]!);
  const addedSinceBound = sinceBound.map((ms, i) => ms - bare[i]!);
  const line = (what: string, values: readonly number[]) => {
    const { p50, p90, p99, max } = quantiles(values);
    console.log(`${what.padEnd(44)} p50 ${p50}  p90 ${p90}  p99 ${p99}  max ${max} ms`);
  };
  console.log(`${pods} pods, ${masters} masters; ${busy}`);
  line('containerd alone, three calls', bare);
  for (const [i, name] of ['RunPodSandbox', 'CreateContainer', 'StartContainer'].entries())
    line(
      `  ${name}`,
      calls.map((call) => call[i]!),
    );
  line('pod, creation sent to Running seen', whole);
  line('  creation answered', creations);
  line('  binding seen', bindings);
  for (const [i, name] of stretches.entries()) {
    const ours = marks.map((mark) => mark[i]!);
    const theirs = quantiles(bareMarks.map((mark) => mark[i]!)).p50;
    line(`  ${name} (containerd alone ${theirs})`, ours);
  }
  line('pod, bound to Running seen', sinceBound);
  const medianOf = (runs: readonly number[][], i: number) => quantiles(runs.map((run) => run[i]!)).p50;
  const between = Math.round(idleStretches.reduce((sum, i) => sum + medianOf(marks, i) - medianOf(bareMarks, i), 0));
  console.log(`added before, between and after what containerd starts: ${between} ms (sum of medians)`);
  line('added since the creation was sent', added);
  line('added since the pod was bound', addedSinceBound);
  const { p50, p99 } = quantiles(added);
  const met = p50 <= bar.p50 && p99 <= bar.p99;
  console.log(`bar: median ${bar.p50} ms, p99 ${bar.p99} ms: ${met ? 'met' : 'MISSED'}`);
  save('pod start', {
    pods,
    masters,
    busy,
    bare: quantiles(bare),
    pod: quantiles(whole),
    added: quantiles(added),
    addedSinceBound: quantiles(addedSinceBound),
    addedBetweenMs: between,
  });
  process.exitCode = met ? 0 : 1;
} finally {
  await cluster.destroy();
}
