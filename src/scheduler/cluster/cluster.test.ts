import fc from 'fast-check';
import { expect, test } from 'vitest';
import { TestCluster } from '../testing/test-cluster.ts';
import { podsOfOwner, selectedPods } from './matcher.ts';

const nodeNames = ['a', 'b', 'c', 'd'];
const step = fc.oneof(
  fc.record({
    type: fc.constant('place' as const),
    pod: fc.nat(11),
    node: fc.constantFrom(...nodeNames),
    app: fc.constantFrom('x', 'y'),
    owner: fc.constantFrom('one', 'two'),
  }),
  fc.record({ type: fc.constant('remove' as const), pod: fc.nat(11) }),
  fc.record({ type: fc.constant('what-if' as const), pod: fc.nat(11) }),
  fc.record({
    type: fc.constant('node' as const),
    node: fc.constantFrom(...nodeNames),
    zone: fc.constantFrom('1', '2', undefined),
  }),
  fc.record({ type: fc.constant('node-gone' as const), node: fc.constantFrom(...nodeNames) }),
);

test('incremental counts equal a full recount after any changes of nodes and pods', () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const world = new TestCluster({});
      const { cluster } = world;
      const selector = selectedPods({
        namespaces: ['default'],
        labels: [{ key: 'app', operator: 'In', values: ['x'] }],
      });
      const skewOf = (counts: number[]) => (counts.length === 0 ? 0 : Math.max(...counts) - Math.min(...counts));
      const matchers = [selector, podsOfOwner('one')];
      for (const one of steps) {
        if (one.type === 'node') world.node(one.node, { labels: one.zone ? { zone: one.zone } : {} });
        else if (one.type === 'node-gone') cluster.removeNode(one.node);
        else if (one.type === 'remove') cluster.removePod(`default/${one.pod}`);
        else if (one.type === 'what-if') {
          const pod = cluster.placed(`default/${one.pod}`);
          const node = pod && cluster.node(pod.nodeName);
          if (node) cluster.whatIf(node, ({ remove }) => remove(pod));
        } else {
          const { pod, node: nodeName, app, owner } = one;
          cluster.setPod(world.pod({ name: `${pod}`, nodeName, labels: { app }, owner }));
        }
        for (const matcher of matchers) {
          const counts = cluster.count(matcher).within(cluster.topology('zone'));
          const byZone = new Map<string, number>();
          for (const { labels, pods } of cluster.nodes) {
            if (labels.zone === undefined) continue;
            const found = [...pods.values()].filter(({ shape }) => matcher.matches(shape, () => undefined)).length;
            byZone.set(labels.zone, (byZone.get(labels.zone) ?? 0) + found);
          }
          expect(counts.topology.size).toBe(byZone.size);
          expect(counts.least).toBe(byZone.size === 0 ? 0 : Math.min(...byZone.values()));
          for (const node of cluster.nodes) {
            const here = byZone.get(node.labels.zone ?? '') ?? 0;
            for (const change of [2, -here]) {
              const changed = [...byZone].map(([zone, count]) => count + (zone === node.labels.zone ? change : 0));
              expect(counts.growthOfSkew(node, change)).toBe(skewOf(changed) - skewOf([...byZone.values()]));
            }
            expect(counts.at(node)).toBe(here);
          }
        }
      }
    }),
    { numRuns: 200 },
  );
});

test('counts reflect nested what-if changes, and are restored afterwards', () => {
  const world = new TestCluster({ a: {}, b: {} }).running('a', { name: 'there', owner: 'one' });
  const { cluster } = world;
  const node = cluster.node('a')!;
  const onA = () => cluster.count(podsOfOwner('one')).on(node);
  const seen: number[] = [];
  // The count is first requested inside the whatIf.
  cluster.whatIf(node, ({ remove }) => {
    remove(cluster.placed('default/there')!);
    cluster.whatIf(node, ({ add }) => {
      for (const name of ['x', 'y']) add(world.pod({ name, owner: 'one' }));
      seen.push(onA());
    });
    seen.push(onA());
  });
  expect([...seen, onA()]).toEqual([2, 0, 1]);
});

test('a nominated pod is counted once, and only while another identical pod is being scheduled', () => {
  const world = new TestCluster({ a: {} });
  const { cluster } = world;
  const node = cluster.node('a')!;
  const onA = () => cluster.count(podsOfOwner('one')).on(node);
  const [first, second] = [world.pod({ owner: 'one' }), world.pod({ owner: 'one' })];
  cluster.expect(first, 'a');
  expect(onA()).toBe(0);
  expect(cluster.expecting(first, onA)).toBe(0);
  expect(cluster.expecting(second, onA)).toBe(1);
  expect(cluster.expecting(world.pod({ owner: 'one', priority: 5 }), onA)).toBe(0);
  const withFirst = () =>
    cluster.whatIf(node, ({ add }) => {
      add(first);
      return onA();
    });
  expect(cluster.expecting(second, () => [withFirst(), onA()])).toEqual([1, 1]);
  cluster.expect(first, '');
  expect(cluster.expecting(second, onA)).toBe(0);
});
