/**
 * Replays scenarios on our scheduler and compares it with kube-scheduler, as recorded by `./trimast bench placement`.
 * Ours must break no rule, place as many pods, and spread pods and load about as evenly.
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { PodReader, toNodeFacts } from '../pod-info.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import type { PodInfo } from '../types.ts';
import { coreTarget } from './core-target.ts';
import { judge, type Verdict } from './judge.ts';
import { replay } from './replay.ts';
import { podOf, podsOf, reordered, type Scenario } from './scenario.ts';
import { scenarios } from './scenarios.ts';

interface Recorded {
  /** For each scenario, one journal per node order. */
  readonly scenarios: Readonly<Record<string, readonly (readonly string[])[]>>;
}

const recorded = JSON.parse(readFileSync(new URL('kube-scheduler.json', import.meta.url), 'utf8')) as Recorded;
/** Our result may be up to one percent worse than kube-scheduler's. */
const tolerated = 1.01;

const measures: Record<string, (verdict: Verdict) => number> = {
  'skew over hosts': ({ skew }) => skew.host,
  'skew over zones': ({ skew }) => skew.zone,
  'deviation of cpu': ({ deviation }) => deviation.cpu,
  'deviation of memory': ({ deviation }) => deviation.memory,
};

/**
 * The number of pods that fit in each scenario. Only one ingress pod fits per untainted node, and preempted pods do not
 * count.
 */
const placed = [105, 65, 38, 96, 42, 88, 74];
const cases = scenarios.map((scenario, index) => ({ scenario, name: scenario.name, count: placed[index] }));

/**
 * The order of the nodes breaks ties, and one tie can change the measured skew or deviation by 10 percent, so both
 * schedulers get the same orders.
 */
const runsOf = (written: Scenario) =>
  recorded.scenarios[written.name]!.map((journal, order) => ({ scenario: reordered(written, order), journal }));

const compared = await Promise.all(
  cases.map(async ({ name, count, scenario: written }) => {
    const runs = runsOf(written);
    const theirs = runs.map(({ scenario, journal }) => judge(scenario, journal));
    const ours = await Promise.all(
      runs.map(async ({ scenario }, run) =>
        judge(scenario, await replay(scenario, (journal) => coreTarget(journal, run))),
      ),
    );
    return { name, count, theirs, ours };
  }),
);

test.each(compared)('$name: no rule is broken, and every pod that fits is placed', ({ count, theirs, ours }) => {
  // Check `judge` itself: kube-scheduler's placements must break no rule.
  expect(theirs.flatMap(({ broken }) => broken)).toEqual([]);
  expect(Math.max(...theirs.map(({ placed }) => placed))).toBe(count);
  expect(ours.flatMap(({ broken }) => broken)).toEqual([]);
  expect(new Set(ours.map(({ placed }) => placed))).toEqual(new Set([count]));
});

const mean = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length;

const figures = compared.flatMap(({ name, theirs, ours }) =>
  Object.entries(measures).map(([what, measure]) => ({
    name,
    what,
    ours: mean(ours.map(measure)),
    theirs: mean(theirs.map(measure)),
  })),
);

test.each(figures)("$name: the mean $what exceeds kube-scheduler's by at most 1 percent", ({ ours, theirs }) => {
  expect(ours).toBeLessThanOrEqual(theirs * tolerated);
});

test.each(cases)(
  '$name: up to the first preemption, each node that kube-scheduler chose has our best score',
  ({ scenario: written }) => {
    const choices = runsOf(written).flatMap(({ scenario, journal }) => [...choicesOf(scenario, journal)]);
    expect(choices.length).toBeGreaterThan(100);
    expect(choices.filter(({ isBest }) => !isBest)).toEqual([]);
  },
);

/**
 * Replays a journal and scores each placement with our plugins. It stops at the first preemption, after which pods
 * simply take the freed capacity.
 */
function* choicesOf({ nodes, steps }: Scenario, journal: readonly string[]) {
  const world = new TestCluster({});
  const reader = new PodReader();
  const facts = nodes.map(toNodeFacts);
  for (const node of facts) world.cluster.setNode(node);
  const pods: PodInfo[] = [];
  for (const [index, step] of steps.entries()) {
    const words = journal[index]!.split(' ').filter(Boolean);
    if ('drain' in step)
      world.cluster.setNode({ ...facts.find(({ name }) => name === step.drain)!, unschedulable: true });
    else if (words.some((word) => word.startsWith('-'))) return;
    else
      pods.push(
        ...podsOf(step.create).map(({ workload, index }) => reader.read(podOf(workload, index, workload.name))),
      );
    for (const word of words) {
      const [pod, node] = word.replace(/^[=-]/, '').split('>').map(Number) as [number, number];
      if (word.startsWith('=')) pods.push(pods[pod]!);
      else if (word.startsWith('-')) world.cluster.removePod(pods[pod]!.key);
      else {
        const { fitting, scores } = world.decider.explain(pods[pod]!);
        const score = scores.totals[fitting.findIndex(({ name }) => name === facts[node]!.name)];
        yield { word, isBest: score === Math.max(...scores.totals) };
        world.cluster.assume(pods[pod]!, facts[node]!.name);
      }
    }
  }
}
