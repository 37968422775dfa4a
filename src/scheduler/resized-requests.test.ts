import { expect, test } from 'vitest';
import type { Pod, PodStatus } from '../api/generated/types/core-v1.ts';
import { keepsSpec, PodReader, toPodInfo } from './pod-info.ts';

const cpu = (amount: string) => ({ requests: { cpu: amount } });

function resized(wanted: string, granted: string, actual: string, more: PodStatus = {}): Pod {
  const status = { name: 'c', image: '', imageID: '', ready: true, restartCount: 0 };
  return {
    metadata: { name: 'p', generation: 2 },
    spec: { nodeName: 'a', containers: [{ name: 'c', resources: cpu(wanted) }] },
    status: {
      containerStatuses: [{ ...status, allocatedResources: { cpu: granted }, resources: cpu(actual) }],
      ...more,
    },
  };
}

const held = (pod: Pod) => toPodInfo(pod).shape.requests.cpu;

test('a pod reserves the maximum of its desired, allocated and actual requests', () => {
  expect([resized('3', '1', '1'), resized('1', '2', '2'), resized('1', '1', '2')].map(held)).toEqual([
    3000, 2000, 2000,
  ]);
});

test('an infeasible resize reserves no extra resources', () => {
  const conditions = [{ type: 'PodResizePending', status: 'True', reason: 'Infeasible' }];
  expect(held(resized('64', '1', '1', { conditions }))).toBe(1000);
});

test('pod-level requests stay reserved until the resize completes', () => {
  const pod = resized('1', '1', '1', { allocatedResources: { cpu: '2' }, resources: cpu('4') });
  expect(held({ ...pod, spec: { ...pod.spec!, resources: cpu('2') } })).toBe(4000);
});

test('the status update that completes a resize frees the capacity', () => {
  const reader = new PodReader();
  const [shrinking, done] = [resized('1', '1', '2'), resized('1', '1', '1')];
  expect(keepsSpec(done, shrinking, reader.read(shrinking).shape)).toBe(false);
  expect(reader.read(done).shape.requests.cpu).toBe(1000);
  expect(keepsSpec(done, done, reader.read(done).shape)).toBe(true);
});
