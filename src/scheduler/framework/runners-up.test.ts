import { expect, test } from 'vitest';
import { defaultPlugins } from '../plugins/index.ts';
import { asking, TestCluster } from '../testing/test-cluster.ts';
import { definePlugin } from './plugin.ts';

const zone = 'topology.kubernetes.io/zone';
const hostname = 'kubernetes.io/hostname';

function largeCluster() {
  let looks = 0;
  const counter = definePlugin({
    name: 'Counter',
    filter() {
      looks++;
      return undefined;
    },
  });
  const nodes = Array.from({ length: 200 }, (_, i) => [`n${i}`, { labels: { [zone]: `z${i % 4}` } }]);
  const world = new TestCluster(Object.fromEntries(nodes), [{ plugin: counter }, ...defaultPlugins()]);
  return { world, looks: () => looks };
}

test('identical pods share a search, and are still spread over zones and nodes', () => {
  const { world, looks } = largeCluster();
  const nodes = Array.from({ length: 40 }, () => world.place({ owner: 'web', ...asking('100m') }));
  expect(new Set(nodes).size).toBe(40);
  const zones = Map.groupBy(nodes, (name) => world.cluster.node(name)!.labels[zone]);
  expect([...zones.values()].map(({ length }) => length)).toEqual([10, 10, 10, 10]);
  expect(looks()).toBeLessThan((40 * 100) / 2);
});

test('reusing runner-up nodes from earlier searches violates neither anti-affinity nor a spread constraint', () => {
  const { world } = largeCluster();
  const term = { topologyKey: hostname, labelSelector: { matchLabels: { app: 'x' } } };
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
  const constraint = {
    maxSkew: 1,
    topologyKey: zone,
    whenUnsatisfiable: 'DoNotSchedule',
    labelSelector: term.labelSelector,
  };
  const counts = new Map<string, number>();
  const used = new Set<string>();
  for (let i = 0; i < 120; i++) {
    const name = world.place({ affinity, topologySpreadConstraints: [constraint] });
    expect(used.has(name)).toBe(false);
    used.add(name);
    const itsZone = world.cluster.node(name)!.labels[zone]!;
    counts.set(itsZone, (counts.get(itsZone) ?? 0) + 1);
    const least = counts.size < 4 ? 0 : Math.min(...counts.values());
    expect(Math.max(...counts.values()) - least).toBeLessThanOrEqual(1);
  }
});
