/**
 * Property tests of preemption, in which victims terminate slowly and in any order while further pods are scheduled.
 */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { PodSpec } from '../api/generated/types/core-v1.ts';
import { ManualClock } from '../lib/clock.ts';
import { Prng } from '../lib/prng.ts';
import { selectedPods } from './cluster/matcher.ts';
import { defaultProfiles } from './configuration/read.ts';
import { SchedulingCore, type Unplaced } from './core.ts';
import { definePlugin } from './framework/plugin.ts';
import { selectVictims } from './plugins/default-preemption/victims.ts';
import { PodReader, toNodeFacts } from './pod-info.ts';

const zone = 'topology.kubernetes.io/zone';
const hostname = 'kubernetes.io/hostname';
const labelSelector = { matchLabels: { app: 'high' } };
const required = (topologyKey: string) => ({
  requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey, labelSelector }],
});
const skewOf = (counts: number[]) => Math.max(...counts) - Math.min(...counts);

/** Creates a cluster in which two low-priority pods fill each node. */
function fullCluster(zones: number, nodesInZone: number) {
  let looks = 0;
  const counter = definePlugin({
    name: 'Counter',
    localBy: () => '',
    filter() {
      looks++;
      return undefined;
    },
  });
  const [usual] = defaultProfiles({});
  const profiles = [{ ...usual!, plugins: [{ plugin: counter }, ...usual!.plugins] }];
  const core = new SchedulingCore({ profiles, clock: new ManualClock(), wake: () => undefined });
  const reader = new PodReader();
  const pod = (app: string, name: string, spec: Partial<PodSpec>) =>
    reader.read({
      metadata: { namespace: 'default', name, uid: name, labels: { app } },
      spec: { containers: [{ name: 'c', resources: { requests: { cpu: '1' } } }], ...spec },
    });
  for (let i = 0; i < zones * nodesInZone; i++) {
    const name = `node-${i}`;
    const labels = { [hostname]: name, [zone]: `${i % zones}` };
    core.setNode(toNodeFacts({ metadata: { name, labels }, status: { allocatable: { cpu: '2', pods: '9' } } }));
    for (const one of ['a', 'b']) core.setBound(pod('low', `low-${i}-${one}`, { nodeName: name }));
  }
  const want = (count: number, spec: Partial<PodSpec> = {}, app = 'high') => {
    for (let i = 0; i < count; i++) core.setWaiting(pod(app, `${app}-${i}`, { priority: 10, ...spec }));
  };
  return { core, want, pod, looks: () => looks };
}

const rules = [
  {
    name: 'spread over zones',
    spec: {
      topologySpreadConstraints: [{ maxSkew: 1, topologyKey: zone, whenUnsatisfiable: 'DoNotSchedule', labelSelector }],
    },
    most: (zones: number, nodesInZone: number) => zones * nodesInZone,
    holds: (counts: number[]) => skewOf(counts) <= 1,
  },
  {
    name: 'together in a zone',
    spec: { affinity: { podAffinity: required(zone) } },
    most: (_zones: number, nodesInZone: number) => nodesInZone,
    holds: (counts: number[]) => counts.filter((count) => count > 0).length === 1,
  },
  {
    name: 'one in a zone',
    spec: { affinity: { podAntiAffinity: required(zone) } },
    most: (zones: number) => zones,
    holds: (counts: number[]) => Math.max(...counts) === 1,
  },
];

test.each(rules)('pods that must be $name are placed with one victim each', ({ spec, most, holds }) => {
  fc.assert(
    fc.property(
      fc.integer({ min: 2, max: 4 }),
      fc.integer({ min: 2, max: 12 }),
      fc.nat(),
      (zones, nodesInZone, seed) => {
        const prng = new Prng(seed);
        const { core, want } = fullCluster(zones, nodesInZone);
        const count = most(zones, nodesInZone);
        want(count, spec);
        const inZones = Array.from({ length: zones }, () => 0);
        const victims = new Set<string>();
        const leaving: string[] = [];
        for (;;) {
          const outcome = core.next();
          if (outcome?.nodeName !== undefined) {
            inZones[Number(core.cluster.node(outcome.nodeName)!.labels[zone])]!++;
            expect(holds(inZones), `${inZones}`).toBe(true);
          }
          for (const { key } of (outcome as Unplaced | undefined)?.victims ?? []) {
            if (!victims.has(key)) leaving.push(key);
            victims.add(key);
          }
          if (!outcome && leaving.length === 0) break;
          if (leaving.length > 0 && (!outcome || prng.uint32() % 4 === 0))
            core.removePod(leaving.splice(prng.uint32() % leaving.length, 1)[0]!);
        }
        expect(inZones.reduce((sum, one) => sum + one)).toBe(count);
        expect(victims.size).toBe(count);
      },
    ),
    { numRuns: 40 },
  );
});

test.each(rules)('preemption skips only nodes that could not take a pod that must be $name', ({ spec }) => {
  let passedOver = 0;
  fc.assert(
    fc.property(fc.uniqueArray(fc.nat(8), { maxLength: 5 }), (withItsKind) => {
      const { core, want, pod } = fullCluster(3, 3);
      for (const i of withItsKind) core.setBound(pod('high', `low-${i}-a`, { nodeName: `node-${i}` }));
      want(1, spec);
      const waiting = core.waitingPod('default/high-0')!;
      const { decider } = core.profileOf(waiting);
      const rescue = decider.rescue(waiting, decider.decide(waiting).diagnosis!);
      for (const node of core.cluster.nodes) {
        const isPassedOver = rescue.staysRefused(node);
        if (isPassedOver) passedOver++;
        expect(isPassedOver && 'victims' in selectVictims(waiting, node, rescue, []), node.name).toBe(false);
      }
    }),
  );
  expect(passedOver).toBeGreaterThan(0);
});

test('identical preempting pods do not each scan all nodes, even while victims are removed', () => {
  const nodes = 1_000;
  const { core, want, looks } = fullCluster(4, nodes / 4);
  want(50);
  let placed = 0;
  for (let outcome = core.next(); outcome; outcome = core.next()) {
    if (outcome.nodeName !== undefined) placed++;
    else for (const { key } of outcome.victims ?? []) core.removePod(key);
  }
  expect(placed).toBe(50);
  expect(looks()).toBeLessThan(3 * nodes);
});

test('preempting pods of different workloads with the same requests do not each scan all nodes', () => {
  const nodes = 4_000;
  const { core, want, looks } = fullCluster(4, nodes / 4);
  for (let i = 0; i < 10; i++) want(1, {}, `app-${i}`);
  for (let i = 0; i < 10; i++) expect((core.next() as Unplaced).victims).toHaveLength(1);
  expect(looks()).toBeLessThan(2 * nodes);
});

test('unschedulable pods with the same requests share one scan, and each gets the reason', () => {
  const nodes = 1_000;
  const { core, want, looks } = fullCluster(4, nodes / 4);
  for (let i = 0; i < 10; i++) want(1, { priority: 0 }, `app-${i}`);
  for (let i = 0; i < 10; i++)
    expect((core.next() as Unplaced).message).toBe('0/1000 nodes are available: 1000 Insufficient cpu.');
  expect(looks()).toBe(nodes);
});

test.each([
  { cpu: '1', waitsForPods: true },
  { cpu: '3', waitsForPods: false },
])('a pod that requests $cpu of 2 CPUs waits for pod deletions: $waitsForPods', ({ cpu, waitsForPods }) => {
  const { core, want } = fullCluster(1, 2);
  want(1, { priority: 0, containers: [{ name: 'c', resources: { requests: { cpu } } }] });
  core.next();
  expect(core.queue.awaits('pod-gone')).toBe(waitsForPods);
  expect(core.queue.awaits('node-changed')).toBe(true);
});

test.each([
  { name: 'less', first: {}, second: { containers: [{ name: 'c' }] } },
  { name: 'other nodes', first: { nodeSelector: { [zone]: '1' } }, second: {} },
])(
  'a pod that needs $name than an earlier preemptor is placed without preemption where it fits',
  ({ first, second }) => {
    const { core, want } = fullCluster(2, 1);
    if (Object.keys(second).length === 0) core.removePod('default/low-0-a');
    want(1, first, 'first');
    expect((core.next() as Unplaced).victims.length).toBeGreaterThan(0);
    want(1, second, 'second');
    expect(core.next()).toMatchObject({ pod: { name: 'second-0' }, nodeName: expect.any(String) });
  },
);

test('a pod uses capacity that was freed after an identical pod had to preempt', () => {
  const { core, want } = fullCluster(2, 2);
  want(2);
  const { nominatedNode } = core.next() as Unplaced;
  const other = nominatedNode === 'node-0' ? 1 : 0;
  core.removePod(`default/low-${other}-a`);
  expect(core.next()).toMatchObject({ pod: { name: 'high-1' }, nodeName: `node-${other}` });
});

test('a nominated pod that is updated still counts as placed when other pods are scheduled', () => {
  const { core, want } = fullCluster(2, 1);
  want(1);
  const { nominatedNode } = core.next() as Unplaced;
  want(2, { tolerations: [{ operator: 'Exists' }] });
  const { cluster } = core;
  const high = selectedPods({ namespaces: ['default'], labels: [{ key: 'app', operator: 'In', values: ['high'] }] });
  const countThere = () => cluster.count(high).on(cluster.node(nominatedNode)!);
  expect(cluster.expecting(core.waitingPod('default/high-1')!, countThere)).toBe(1);
});
