/** Checks that the workload judge detects each kind of violation. These tests need no cluster. */
import { expect, test } from 'vitest';
import type { Deployment, ReplicaSet, StatefulSet } from '../../api/generated/types/apps-v1.ts';
import type { Job } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import { Judge } from './judge.ts';

const ownedBy = (kind: string, name: string) => [{ apiVersion: '', kind, name, uid: name, controller: true }];

/** Passes the states to a judge in order, and returns its findings. */
function judge(...states: [resource: string, object: TypedObject, isGone?: boolean][]): string[] {
  const one = new Judge();
  for (const [index, [resource, object, isGone = false]] of states.entries())
    one.see({ resource, object, isGone, revision: index + 1, atMs: 0 });
  return one.findings;
}

const set = (
  replicas: number,
  generation = 1,
  observedGeneration = generation,
  name = 'web-1',
): ['replicasets', ReplicaSet] => [
  'replicasets',
  {
    metadata: { name, uid: name, generation, ownerReferences: ownedBy('Deployment', 'web') },
    spec: { replicas, selector: {} },
    status: { replicas: 0, observedGeneration },
  },
];
const deployment = (replicas: number, maxSurge: number): ['deployments', Deployment] => [
  'deployments',
  {
    metadata: { name: 'web', uid: 'web', generation: 1 },
    spec: { replicas, selector: {}, template: {}, strategy: { rollingUpdate: { maxSurge } } },
    status: { observedGeneration: 1 },
  },
];
const pod = (name: string, nodeName?: string, owner = ownedBy('ReplicaSet', 'web-1')): ['pods', Pod] => [
  'pods',
  { metadata: { name, uid: name, ownerReferences: owner }, spec: { containers: [], ...(nodeName && { nodeName }) } },
];
const run = (name: string, phase: string, index = '0'): ['pods', Pod] => {
  const annotations = { 'batch.kubernetes.io/job-completion-index': index };
  return [
    'pods',
    { metadata: { name, uid: name, annotations, ownerReferences: ownedBy('Job', 'work') }, status: { phase } },
  ];
};
const job = (name: string, due: string): ['jobs', Job] => {
  const annotations = { 'batch.kubernetes.io/cronjob-scheduled-timestamp': due };
  return ['jobs', { metadata: { name, uid: name, annotations, ownerReferences: ownedBy('CronJob', 'tick') } }];
};

test('reports a pod that is bound twice or created with a node', () => {
  const one = [deployment(2, 0), set(2), pod('a'), pod('a', 'n1')] as const;
  expect(judge(...one, pod('a', 'n1'))).toEqual([]);
  expect(judge(...one, pod('a', 'n2'))).toEqual(['at revision 5: pod a was bound to n1, then to n2']);
  expect(judge(...one, pod('b', 'n1'))).toEqual(['at revision 5: pod b was created on n1']);
});

test('reports surplus pods, but allows an older size until the controller has observed the new one', () => {
  const two = [deployment(2, 0), set(2), pod('a'), pod('b')] as const;
  expect(judge(...two)).toEqual([]);
  expect(judge(...two, pod('c'))).toEqual(['at revision 5: c is one of 3 pods of web-1, but 2 were requested']);
  expect(judge(...two, [...pod('b'), true], set(1, 2, 1), pod('c'))).toEqual([]);
  expect(judge(...two, [...pod('b'), true], set(1, 2, 2), pod('c'))).toHaveLength(1);
});

test('allows a shrinking StatefulSet to fill a gap first, but reports a pod beyond its size', () => {
  const sized = (replicas: number, generation: number): ['statefulsets', StatefulSet] => [
    'statefulsets',
    {
      metadata: { name: 'db', uid: 'db', generation },
      spec: { replicas, selector: {}, template: {} },
      status: { replicas: 0, observedGeneration: generation },
    },
  ];
  const member = (ordinal: number) => pod(`db-${ordinal}`, undefined, ownedBy('StatefulSet', 'db'));
  const three = [sized(3, 1), member(0), member(1), member(2)] as const;
  expect(judge(...three, [...member(1), true], sized(2, 2), member(1))).toEqual([]);
  expect(judge(...three, [...member(2), true], sized(2, 2), member(2))).toEqual([
    'at revision 7: db-2 is not one of the 2 requested pods',
  ]);
});

test('reports a rollout that exceeds maxSurge', () => {
  const rolling = (maxSurge: number) => judge(deployment(2, maxSurge), set(2), set(1, 1, 1, 'web-2'));
  expect(rolling(1)).toEqual([]);
  expect(rolling(0)).toEqual(['at revision 3: web-2 brings web to 3 pods, allowed are 2']);
});

test('reports a Job index that reruns without having failed, and a second Job for one CronJob time', () => {
  expect(judge(run('a', 'Failed'), run('b', 'Running'), run('c', 'Running', '1'))).toEqual([]);
  expect(judge(run('a', 'Running'), run('b', 'Pending'))).toHaveLength(1);
  expect(
    judge(run('a', 'Running'), run('a', 'Succeeded'), [...run('a', 'Succeeded'), true], run('b', 'Pending')),
  ).toEqual(['at revision 4: b repeats the work of a, which is Succeeded']);
  expect(judge(job('tick-1', '10:00'), job('tick-1', '10:00'), job('tick-2', '10:01'))).toEqual([]);
  expect(judge(job('tick-1', '10:00'), job('tick-1b', '10:00'))).toHaveLength(1);
});
