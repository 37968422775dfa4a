import { expect, test } from 'vitest';
import { claimOf, driver, gpuClass, gpus, gpusOf } from '../../testing/devices.ts';
import { TestCluster } from '../../testing/test-cluster.ts';
import { listedDevices } from '../dynamic-resources/device-view.ts';
import { defaultPlugins } from '../index.ts';

test.each([
  ['MostAllocated', 'b'],
  ['LeastAllocated', 'c'],
] as const)("%s counts the devices of a DeviceClass's extended resource, and chooses node %s", (type, node) => {
  const name = 'deviceclass.resource.kubernetes.io/gpu';
  const results = [{ request: 'r', driver, pool: 'b', device: 'gpu-0' }];
  const devices = listedDevices({
    classes: [gpuClass],
    slices: [gpusOf('a', ['x', 'x']), gpusOf('b', ['x', 'x']), gpusOf('c', ['x', 'x', 'x'])],
    claims: [{ ...claimOf('other', { r: gpus(1) }), status: { allocation: { devices: { results } } } }],
  });
  const plugins = defaultPlugins({ devices, scoringStrategy: { type, resources: [{ name }] } });
  const containers = [{ name: 'c', resources: { requests: { [name]: '1' } } }];
  expect(new TestCluster({ a: {}, b: {}, c: {} }, plugins).decide({ containers })).toBe(node);
});
