import { expect, test } from 'vitest';
import { TestCluster } from '../../testing/test-cluster.ts';

test("prefers a node that has the pod's large image, and defaults the tag to latest", () => {
  const images = { 'registry.example:5000/big:latest': 900 * 1024 * 1024 };
  const world = new TestCluster({ a: {}, b: { images }, c: {} });
  const using = (image: string) => ({ containers: [{ name: 'c', image }] });
  expect(world.decide(using('registry.example:5000/big'))).toBe('b');
  expect(world.decide({ volumes: [{ name: 'v', image: { reference: 'registry.example:5000/big' } }] })).toBe('b');
});
