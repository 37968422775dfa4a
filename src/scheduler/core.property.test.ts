/** Checks, for random sequences of changes, that no node is overcommitted and no schedulable pod stays pending. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { PodSpec } from '../api/generated/types/core-v1.ts';
import { ManualClock } from '../lib/clock.ts';
import { defaultProfiles } from './configuration/read.ts';
import { SchedulingCore } from './core.ts';
import { PodReader, toNodeFacts } from './pod-info.ts';
import { longestBackoffMs } from './queue.ts';

const zone = 'zone';
const hostname = 'kubernetes.io/hostname';
const apps = ['x', 'y'] as const;

function wishes(app: string): Record<string, Partial<PodSpec>> {
  const labelSelector = { matchLabels: { app } };
  const required = (topologyKey: string) => ({
    requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey, labelSelector }],
  });
  const spread = { maxSkew: 1, topologyKey: zone, whenUnsatisfiable: 'DoNotSchedule', labelSelector };
  return {
    nothing: {},
    apart: { affinity: { podAntiAffinity: required(hostname) } },
    together: { affinity: { podAffinity: required(zone) } },
    spread: { topologySpreadConstraints: [spread] },
    ssd: { nodeSelector: { disk: 'ssd' } },
    tolerant: { tolerations: [{ operator: 'Exists' }] },
    port: { containers: [{ name: 'p', ports: [{ containerPort: 80, hostPort: 80 }] }] },
  };
}

const nodeName = fc.constantFrom('a', 'b', 'c', 'd');
const step = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      type: fc.constant('pod' as const),
      cpu: fc.constantFrom('0', '1', '2'),
      app: fc.constantFrom(...apps),
      near: fc.constantFrom(...apps),
      wish: fc.constantFrom(...Object.keys(wishes(''))),
      priority: fc.constantFrom(0, 0, 5),
      copies: fc.constantFrom(1, 1, 4),
    }),
  },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('delete' as const), pod: fc.nat() }) },
  {
    weight: 1,
    arbitrary: fc.record({ type: fc.constant('label' as const), pod: fc.nat(), app: fc.constantFrom(...apps) }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('node' as const),
      name: nodeName,
      cpu: fc.constantFrom('1', '2', '4'),
      zone: fc.constantFrom('1', '2'),
      disk: fc.constantFrom('ssd', 'hdd'),
      unschedulable: fc.boolean(),
      tainted: fc.boolean(),
    }),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('node-gone' as const), name: nodeName }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('time' as const), ms: fc.constantFrom(100, 1_000) }) },
);

const paces = [
  { name: 'victims go at once', atOnce: Number.POSITIVE_INFINITY },
  { name: 'things happen between decisions', atOnce: 2 },
];

test.each(paces)('$name: no node is overcommitted, and no pod that fits preempts or stays pending', ({ atOnce }) => {
  fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 60, size: 'max' }), (steps) => {
      const clock = new ManualClock();
      const core = new SchedulingCore({ profiles: defaultProfiles({}), clock, wake: () => undefined });
      const reader = new PodReader();
      const names: string[] = [];
      let count = 0;
      const waiting = () => names.filter((name) => core.isWaiting(`default/${name}`));
      const leaving: string[] = [];
      const drain = (most = Number.POSITIVE_INFINITY) => {
        for (let left = most; left > 0; left--) {
          if (leaving.length > 0 && (left === 1 || most === Number.POSITIVE_INFINITY))
            for (const key of leaving.splice(0, most)) core.removePod(key);
          const outcome = core.next();
          if (!outcome) return;
          const { pod } = outcome;
          if (outcome.nodeName !== undefined) {
            core.setBound({ ...pod, nodeName: outcome.nodeName });
            const { requested, allocatable, pods, maxPods } = core.cluster.node(outcome.nodeName)!;
            if (pod.shape.requests.cpu > 0) expect(requested.cpu).toBeLessThanOrEqual(allocatable.cpu);
            expect(pods.size).toBeLessThanOrEqual(maxPods);
          } else if (outcome.victims?.length) {
            expect(core.profileOf(pod).decider.explain(pod).fitting, `${pod.name} had room`).toHaveLength(0);
            leaving.push(...outcome.victims.map(({ key }) => key));
          }
        }
      };
      for (const one of steps) {
        if (one.type === 'time') clock.advance(one.ms);
        else if (one.type === 'node-gone') core.removeNode(one.name);
        else if (one.type === 'delete' && names.length > 0) {
          const [name] = names.splice(one.pod % names.length, 1);
          core.removePod(`default/${name}`);
        } else if (one.type === 'label' && names.length > 0) {
          const pod = core.cluster.placed(`default/${names[one.pod % names.length]}`);
          const metadata = { namespace: 'default', name: pod?.name, uid: pod?.uid, labels: { app: one.app } };
          if (pod) core.setBound(reader.read({ metadata, spec: { nodeName: pod.nodeName, containers: [] } }));
        } else if (one.type === 'node') {
          const { name, cpu, disk, unschedulable, tainted } = one;
          const taints = tainted ? [{ key: 'k', effect: 'NoSchedule' }] : [];
          const labels = { [hostname]: name, [zone]: one.zone, disk };
          const status = { allocatable: { cpu, memory: '4Gi', pods: '5' } };
          core.setNode(toNodeFacts({ metadata: { name, labels }, spec: { unschedulable, taints }, status }));
        } else if (one.type === 'pod') {
          const { containers: [extra] = [], ...wish } = wishes(one.near)[one.wish]!;
          const containers = [{ name: 'c', ...extra, resources: { requests: { cpu: one.cpu } } }];
          for (let copy = 0; copy < one.copies; copy++) {
            const name = `p${++count}`;
            names.push(name);
            const metadata = { namespace: 'default', name, uid: name, labels: { app: one.app } };
            core.setWaiting(reader.read({ metadata, spec: { priority: one.priority, ...wish, containers } }));
          }
        }
        drain(atOnce);
      }
      // Advance the clock in steps that stay below the interval at which all pods are retried anyway. Each iteration
      // may unblock another pod.
      for (let turn = 0; turn < 10; turn++) {
        clock.advance(longestBackoffMs);
        drain();
      }
      for (const name of waiting()) {
        const pod = core.waitingPod(`default/${name}`)!;
        const { fitting } = core.profileOf(pod).decider.explain(pod);
        expect(
          fitting.map((node) => node.name),
          `${name} could be placed`,
        ).toEqual([]);
      }
    }),
    { numRuns: 300 },
  );
});
