import { expect, test } from 'vitest';
import { asking, TestCluster } from '../../testing/test-cluster.ts';
import { defaultPlugins } from '../index.ts';
import { nodeResourcesFit } from './fit.ts';
import type { ScoringStrategy } from './strategies.ts';

function choice(strategy: ScoringStrategy): string {
  const plugins = [{ plugin: nodeResourcesFit(strategy) }];
  const world = new TestCluster({ empty: {}, half: {}, full: {} }, plugins);
  return world
    .running('half', asking('1', '2Gi'))
    .running('full', asking('1800m', '3600Mi'))
    .decide(asking('100m', '100Mi'));
}

test('LeastAllocated prefers the emptiest node, and MostAllocated the fullest that fits', () => {
  expect(choice({ type: 'LeastAllocated' })).toBe('empty');
  expect(choice({ type: 'MostAllocated' })).toBe('full');
});

test('RequestedToCapacityRatio prefers the node whose utilization scores highest on the configured curve', () => {
  const shape = [
    { utilization: 0, score: 0 },
    { utilization: 50, score: 10 },
    { utilization: 100, score: 0 },
  ];
  expect(choice({ type: 'RequestedToCapacityRatio', requestedToCapacityRatio: { shape } })).toBe('half');
});

test('the refusal lists every insufficient resource', () => {
  const world = new TestCluster({ a: {} }, defaultPlugins());
  const gpu = { containers: [{ name: 'c', resources: { requests: { cpu: '3', 'example.com/gpu': '1' } } }] };
  expect(world.decide(gpu)).toBe('0/1 nodes are available: 1 Insufficient cpu, 1 Insufficient example.com/gpu.');
});
