import { expect, test } from 'vitest';
import type { TopologySpreadConstraint } from '../../../api/generated/types/core-v1.ts';
import { asking, TestCluster } from '../../testing/test-cluster.ts';

const spread = (parts: Partial<TopologySpreadConstraint> = {}) => ({
  topologySpreadConstraints: [
    {
      maxSkew: 1,
      topologyKey: 'zone',
      whenUnsatisfiable: 'DoNotSchedule',
      labelSelector: { matchLabels: { app: 'x' } },
      ...parts,
    },
  ],
});
const zones = () => ({ a: { labels: { zone: '1' } }, b: { labels: { zone: '2' } } });
const refused = "0/2 nodes are available: 2 node(s) didn't match pod topology spread constraints.";

test('a domain has at most maxSkew more pods than the emptiest domain', () => {
  const world = new TestCluster(zones()).running('a', {});
  expect(world.place(spread())).toBe('b');
  world.running('a', {}, {});
  expect(world.decide(spread())).toBe('b');
  expect(world.decide(spread({ maxSkew: 3 }))).not.toBe(refused);
});

test('a new pod that does not match its own selector does not add to the skew', () => {
  const world = new TestCluster(zones()).running('a', {});
  world.cluster.setNode({ ...world.cluster.node('b')!, unschedulable: true });
  expect(world.decide({ ...spread(), labels: { app: 'other' } })).toBe('a');
  expect(world.decide(spread())).toContain("1 node(s) didn't match pod topology spread constraints");
});

test('matchLabelKeys: only pods with the same value count', () => {
  const world = new TestCluster(zones()).running('a', { labels: { app: 'x', hash: 'old' } });
  world.running('b', { labels: { app: 'x', hash: 'new' } });
  expect(world.decide({ ...spread({ matchLabelKeys: ['hash'] }), labels: { app: 'x', hash: 'new' } })).toBe('a');
});

test('minDomains: with fewer domains, the global minimum is zero', () => {
  const world = new TestCluster(zones()).running('a', {}).running('b', {});
  expect(world.decide(spread({ minDomains: 2 }))).not.toBe(refused);
  expect(world.decide(spread({ minDomains: 3 }))).toBe(refused);
});

test('nodeTaintsPolicy: domains with untolerated taints count, unless the policy is Honor', () => {
  const taints = [{ key: 'k', effect: 'NoSchedule' }];
  const world = new TestCluster({ a: { labels: { zone: '1' } }, b: { labels: { zone: '2' }, taints } });
  world.running('a', {});
  expect(world.decide(spread())).toContain("1 node(s) didn't match pod topology spread constraints");
  expect(world.decide(spread({ nodeTaintsPolicy: 'Honor' }))).toBe('a');
});

test("nodeAffinityPolicy: domains that the pod's affinity excludes do not count, unless the policy is Ignore", () => {
  const world = new TestCluster(zones()).running('a', {});
  const nodeSelector = { zone: '1' };
  expect(world.decide({ ...spread(), nodeSelector })).toBe('a');
  expect(world.decide({ ...spread({ nodeAffinityPolicy: 'Ignore' }), nodeSelector })).toContain(
    "1 node(s) didn't match pod topology spread constraints",
  );
});

test('rejects a node without the topology label and reports the reason', () => {
  expect(new TestCluster({ a: {} }).decide(spread())).toBe(
    "0/1 nodes are available: 1 node(s) didn't match pod topology spread constraints (missing required label).",
  );
});

test('ScheduleAnyway prefers the domain with fewer matching pods, even if the other domain has an empty node', () => {
  const world = new TestCluster({ ...zones(), c: { labels: { zone: '1' } } }).running('a', {}, {}, {});
  const soft = spread({ whenUnsatisfiable: 'ScheduleAnyway' });
  for (let i = 0; i < 3; i++) expect(world.place(soft)).toBe('b');
});

test('pods that the same Services select are spread, unless a ReplicaSet owns them', () => {
  const zone = (name: string) => ({ labels: { 'topology.kubernetes.io/zone': name } });
  const place = (parts: object, ...selectors: Record<string, string>[]) => {
    const world = new TestCluster({ a: zone('1'), b: zone('1'), c: zone('2') });
    for (const [index, selector] of selectors.entries()) world.cluster.setService('default', `s${index}`, selector);
    // This pod leaves c with the least free capacity, so only spreading can make c the best node.
    world.running('c', { labels: { app: 'other' }, ...asking('1', '2Gi') });
    world.running('a', { labels: { app: 'x', part: 'db' } }).running('b', { labels: { app: 'x' } });
    return world.place(parts);
  };
  const part = { labels: { app: 'x', part: 'db' } };
  expect(place(part)).not.toBe('c');
  expect(place(part, { app: 'x' })).toBe('c');
  expect(place({ ...part, owner: 'set', ownerKind: 'StrimziPodSet' }, { app: 'x' })).toBe('c');
  expect(place({ ...part, owner: 'set' }, { app: 'x' })).not.toBe('c');
  // Services that select other pods or have no selector have no effect.
  expect(place(part, { app: 'y' }, {})).not.toBe('c');
});

test('pods of one controller that declare no constraints are spread evenly over zones and nodes', () => {
  const zone = (name: string) => ({ labels: { 'topology.kubernetes.io/zone': name } });
  const world = new TestCluster({ a: zone('1'), b: zone('1'), c: zone('2'), d: zone('2') });
  const nodes = Array.from({ length: 8 }, () => world.place({ owner: 'web' }));
  for (const name of ['a', 'b', 'c', 'd']) expect(nodes.filter((node) => node === name)).toHaveLength(2);
});
