/**
 * Measures the scheduler's decisions per CPU second, from API objects to the chosen node, without storing anything.
 *
 *   ./trimast bench scheduler [rounds]
 *
 * The cluster has 5,000 nodes in 10 zones, with 10,000 pods. The loads are:
 * - `mixed`: 15,000 new pods of 300 workloads; a third each are plain, have affinity, or have spread constraints.
 * - `hopeless`: adds 2,000 unschedulable pods, which are not counted. To trigger their retries, one pod is removed for
 *   every 100 placed.
 * - `preemption`: the 10,000 pods fill the nodes, and each of 6,000 mixed pods must preempt one. Victims are removed
 *   while later pods are scheduled. 2,000 more pods are unschedulable and not counted.
 */
import type { PodSpec } from '../src/api/generated/types/core-v1.ts';
import { ManualClock } from '../src/lib/clock.ts';
import { defaultProfiles } from '../src/scheduler/configuration/read.ts';
import { SchedulingCore } from '../src/scheduler/core.ts';
import { PodReader, toNodeFacts } from '../src/scheduler/pod-info.ts';
import { upperIndex } from './measure/statistics.ts';
import { hostname, podOf, wishes, zone } from './node/scheduler-load.ts';
import { writeResults } from './write-results.ts';

const nodeCount = 5_000;
function cluster(clock = new ManualClock()): SchedulingCore {
  const core = new SchedulingCore({ profiles: defaultProfiles({}), clock, wake: () => undefined });
  for (let i = 0; i < nodeCount; i++) {
    const labels = { [hostname]: `node-${i}`, [zone]: `zone-${i % 10}` };
    const status = { allocatable: { cpu: '4', memory: '32Gi', pods: '110' } };
    core.setNode(toNodeFacts({ metadata: { name: `node-${i}`, labels }, status }));
  }
  return core;
}

interface Measure {
  readonly podsPerSecond: number;
  readonly pods: number;
  readonly placed: number;
  readonly wallSeconds: number;
}

function measure(run: () => { pods: number; placed: number }): Measure {
  const before = process.cpuUsage();
  const startMs = performance.now();
  const { pods, placed } = run();
  const { user, system } = process.cpuUsage(before);
  const wallSeconds = (performance.now() - startMs) / 1_000;
  return { podsPerSecond: Math.round(pods / ((user + system) / 1e6)), pods, placed, wallSeconds };
}

function mixed(hopelessCount = 0): Measure {
  const clock = new ManualClock();
  const core = cluster(clock);
  const reader = new PodReader();
  for (let i = 0; i < 10_000; i++) {
    const app = `old-${i % 200}`;
    core.setBound(reader.read(podOf(app, i, '100m', { ...wishes(i % 200, app), nodeName: `node-${i % nodeCount}` })));
  }
  const waiting = Array.from({ length: 15_000 }, (_, i) => {
    const app = `new-${i % 300}`;
    return podOf(app, i, '100m', wishes(i % 300, app));
  });
  const hopeless = Array.from({ length: hopelessCount }, (_, i) => podOf(`hopeless-${i % 40}`, i, '5'));
  return measure(() => {
    for (const [i, pod] of waiting.entries()) {
      core.setWaiting(reader.read(pod));
      if (i < hopelessCount) core.setWaiting(reader.read(hopeless[i]!));
    }
    let placed = 0;
    for (let outcome = core.next(); outcome; outcome = core.next()) {
      if (outcome.nodeName === undefined || ++placed % 100 > 0 || hopelessCount === 0) continue;
      core.removePod(`default/old-${(placed / 100) % 200}-${placed / 100}`);
      clock.advance(20);
    }
    return { pods: waiting.length, placed };
  });
}

/** Victims are removed in batches of this size, each after the next batch has been chosen. */
const victimsAtOnce = 100;

function preemption(): Measure {
  const core = cluster();
  const reader = new PodReader();
  const podsOf = (kind: string, count: number, place: (index: number) => Partial<PodSpec>) =>
    Array.from({ length: count }, (_, i) => {
      const app = `${kind}-${i % 300}`;
      return podOf(app, i, '2', { ...wishes(i % 300, app), ...place(i) });
    });
  for (const pod of podsOf('old', 10_000, (i) => ({ nodeName: `node-${i % nodeCount}` })))
    core.setBound(reader.read(pod));
  const hopeless = Array.from({ length: 2_000 }, (_, i) => podOf(`hopeless-${i % 40}`, i, '5'));
  const urgent = podsOf('urgent', 6_000, () => ({ priority: 1_000 }));
  return measure(() => {
    for (const pod of [...hopeless, ...urgent]) core.setWaiting(reader.read(pod));
    let placed = 0;
    const leaving: string[] = [];
    for (let outcome = core.next(); outcome || leaving.length > 0; outcome = core.next()) {
      if (outcome?.nodeName !== undefined) placed++;
      else leaving.push(...(outcome?.victims ?? []).map(({ key }) => key));
      if (outcome && leaving.length < 2 * victimsAtOnce) continue;
      for (const key of leaving.splice(0, victimsAtOnce)) core.removePod(key);
    }
    return { pods: urgent.length, placed };
  });
}

const rounds = Number(process.argv[2] ?? 3);
const results: Record<string, Measure> = {};
for (const [name, run] of Object.entries({ mixed: () => mixed(), hopeless: () => mixed(2_000), preemption })) {
  const measures = Array.from({ length: rounds }, run).sort((a, b) => a.podsPerSecond - b.podsPerSecond);
  const median = measures[upperIndex(rounds, 0.5)]!;
  results[name] = median;
  const { podsPerSecond, pods, placed, wallSeconds } = median;
  console.log(
    `${name}: ${podsPerSecond} pods/s (${pods} pods, ${placed} placed, ${wallSeconds.toFixed(1)} s by the clock)`,
  );
}
if (process.env.TRIMAST_KEEP) writeResults('scheduler.json', results);
