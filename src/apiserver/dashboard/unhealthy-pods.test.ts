import { expect, test } from 'vitest';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { groupUnhealthy } from './unhealthy-pods.ts';

function pod(name: string, phase: string, owner?: string, labels = {}): Pod {
  const [apiVersion, kind, ownerName] = owner?.split(' ') ?? [];
  const ownerReferences = owner ? [{ apiVersion, kind, name: ownerName, uid: 'u', controller: true }] : [];
  return {
    metadata: { namespace: 'a', name, labels, ownerReferences },
    spec: { containers: [] },
    status: { phase },
  } as Pod;
}

test('pods are grouped by workload and status, across the ReplicaSets of a Deployment', () => {
  const web = (name: string, phase: string, hash: string) =>
    pod(name, phase, `apps/v1 ReplicaSet web-${hash}`, { 'pod-template-hash': hash });
  const groups = groupUnhealthy([
    web('w1', 'Pending', 'abc'),
    web('w2', 'Pending', 'def'),
    web('w3', 'Failed', 'def'),
    pod('r1', 'Pending', 'apps/v1 ReplicaSet plain'),
    pod('static-1', 'Pending', 'v1 Node n1'),
    pod('static-2', 'Pending', 'v1 Node n1'),
  ]);
  expect(groups.map(({ name, text, workload, count }) => [name, text, workload?.kind, workload?.name, count])).toEqual([
    ['w1', 'Pending', 'deployments.apps', 'web', 2],
    ['w3', 'Failed', 'deployments.apps', 'web', undefined],
    ['r1', 'Pending', 'replicasets.apps', 'plain', undefined],
    ['static-1', 'Pending', undefined, undefined, undefined],
    ['static-2', 'Pending', undefined, undefined, undefined],
  ]);
});
