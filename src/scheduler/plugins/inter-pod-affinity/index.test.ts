import { expect, test } from 'vitest';
import type { PodAffinityTerm } from '../../../api/generated/types/core-v1.ts';
import { TestCluster } from '../../testing/test-cluster.ts';

const hostname = 'kubernetes.io/hostname';
const term = (parts: Partial<PodAffinityTerm> = {}): PodAffinityTerm => ({
  topologyKey: hostname,
  labelSelector: { matchLabels: { app: 'x' } },
  ...parts,
});
const apart = (...terms: PodAffinityTerm[]) => ({
  affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: terms } },
});
const together = (...terms: PodAffinityTerm[]) => ({
  affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: terms } },
});

test('a rejection names the violated rule', () => {
  const full = new TestCluster({ a: {} }).running('a', {});
  expect(full.decide(apart(term()))).toBe("0/1 nodes are available: 1 node(s) didn't match pod anti-affinity rules.");
  const shy = new TestCluster({ a: {} }).running('a', apart(term()));
  expect(shy.decide()).toBe("0/1 nodes are available: 1 node(s) didn't satisfy existing pods anti-affinity rules.");
  expect(new TestCluster({ a: {} }).decide({ ...together(term()), labels: {} })).toBe(
    "0/1 nodes are available: 1 node(s) didn't match pod affinity rules.",
  );
});

test('namespaceSelector: only pods in namespaces with matching labels count', () => {
  const world = new TestCluster({ a: {}, b: {} })
    .running('a', { namespace: 'shop' })
    .running('b', { namespace: 'dev' });
  world.cluster.setNamespace('shop', { team: 'one' });
  world.cluster.setNamespace('dev', { team: 'two' });
  const near = (labels: Record<string, string>) =>
    world.decide({ ...together(term({ namespaceSelector: { matchLabels: labels } })), labels: {} });
  expect(near({ team: 'one' })).toBe('a');
  expect(near({ team: 'two' })).toBe('b');
  expect(near({ team: 'three' })).toContain("didn't match pod affinity rules");
  world.cluster.setNamespace('dev', { team: 'three' });
  expect(near({ team: 'three' })).toBe('b');
});

test("the namespaceSelector of an existing pod's anti-affinity repels pods of the matching namespaces", () => {
  const world = new TestCluster({ a: {} }).running(
    'a',
    apart(term({ namespaceSelector: { matchLabels: { team: 'one' } } })),
  );
  world.cluster.setNamespace('shop', { team: 'one' });
  world.cluster.setNamespace('dev', { team: 'two' });
  expect(world.decide({ namespace: 'shop' })).toContain("didn't satisfy existing pods anti-affinity rules");
  expect(world.decide({ namespace: 'dev' })).toBe('a');
});

test('an empty namespaceSelector matches all namespaces, and the namespaces field matches the listed ones', () => {
  const world = new TestCluster({ a: {}, b: {} }).running('b', { namespace: 'other' });
  expect(world.decide({ ...together(term({ namespaceSelector: {} })), labels: {} })).toBe('b');
  expect(world.decide({ ...together(term({ namespaces: ['other'] })), labels: {} })).toBe('b');
});

test("matchLabelKeys counts only pods with the new pod's value, and mismatchLabelKeys only pods with another value", () => {
  const world = new TestCluster({ a: {}, b: {} })
    .running('a', { labels: { app: 'x', version: '1' } })
    .running('b', { labels: { app: 'x', version: '2' } });
  const labels = { app: 'x', version: '2' };
  expect(world.decide({ ...apart(term({ matchLabelKeys: ['version'] })), labels })).toBe('a');
  expect(world.decide({ ...apart(term({ mismatchLabelKeys: ['version'] })), labels })).toBe('b');
});

test('a single existing pod must match all required affinity terms', () => {
  const world = new TestCluster({ a: {}, b: {} })
    .running('a', { labels: { app: 'x' } }, { labels: { tier: 'y' } })
    .running('b', { labels: { app: 'x', tier: 'y' } });
  const wanted = together(term(), term({ labelSelector: { matchLabels: { tier: 'y' } } }));
  expect(world.decide({ ...wanted, labels: {} })).toBe('b');
});

test('the first pod of a group with self-affinity still needs a node with the topology label', () => {
  const world = new TestCluster({ a: {}, b: { labels: { zone: '1' } } });
  expect(world.decide(together(term({ topologyKey: 'zone' })))).toBe('b');
});

test('preferred terms of the new pod and of existing pods rank the feasible nodes', () => {
  const prefer = (weight: number) => [{ weight, podAffinityTerm: term() }];
  const near = { affinity: { podAffinity: { preferredDuringSchedulingIgnoredDuringExecution: prefer(50) } } };
  const far = { affinity: { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: prefer(50) } } };
  const busy = () => new TestCluster({ a: {}, b: {} });
  expect(
    busy()
      .running('a', {})
      .decide({ ...near, labels: {} }),
  ).toBe('a');
  expect(
    busy()
      .running('a', {})
      .decide({ ...far, labels: {} }),
  ).toBe('b');
  expect(
    busy()
      .running('a', { ...near, labels: {} })
      .decide(),
  ).toBe('a');
  expect(
    busy()
      .running('a', { ...far, labels: {} })
      .decide(),
  ).toBe('b');
});
