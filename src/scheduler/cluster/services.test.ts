import { expect, test } from 'vitest';
import { TestCluster } from '../testing/test-cluster.ts';

test("alikeByServices matches the pods selected by all of a pod's current Services", () => {
  const world = new TestCluster({});
  const { cluster } = world;
  const shapeOf = (labels: Record<string, string>) => world.pod({ labels }).shape;
  const web = shapeOf({ app: 'web', tier: 'front' });
  const alike = (labels: Record<string, string>) =>
    cluster.alikeByServices(web)?.matches(shapeOf(labels), () => undefined);
  expect(alike({ app: 'web' })).toBeUndefined();
  cluster.setService('default', 'web', { app: 'web' });
  cluster.setService('other', 'all', { tier: 'front' });
  expect(alike({ app: 'web' })).toBe(true);
  cluster.setService('default', 'front', { tier: 'front' });
  expect(alike({ app: 'web' })).toBe(false);
  expect(alike({ app: 'web', tier: 'front' })).toBe(true);
  cluster.removeService('default', 'front');
  cluster.setService('default', 'web', undefined);
  expect(cluster.alikeByServices(web)).toBeUndefined();
});
