import { expect, test } from 'vitest';
import { TestCluster } from '../../testing/test-cluster.ts';

test('a pod that needs a feature is placed only on a node that declares it', () => {
  const restarting = { containers: [{ name: 'c', restartPolicyRules: [{ action: 'RestartAllContainers' }] }] };
  const world = new TestCluster({ a: {}, b: { declaredFeatures: ['Other'] } });
  expect(world.decide()).toBe('a');
  expect(world.decide(restarting)).toBe("0/2 nodes are available: 2 node(s) didn't match Pod's required features.");
  world.node('b', { declaredFeatures: ['Other', 'RestartAllContainersOnContainerExits'] });
  expect(world.decide(restarting)).toBe('b');
});
