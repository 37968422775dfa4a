import { expect, test } from 'vitest';
import type { Pod } from '../generated/types/core-v1.ts';
import type { ResourceClaim } from '../generated/types/resource-v1.ts';
import { classesByResource, extendedClaimAnnotation } from '../meta/class-resources.ts';
import type { KubernetesObject } from '../types.ts';
import { formatAmounts } from './amounts.ts';
import { resourceClaimEvaluator } from './device-claims.ts';

const resource = 'example.com/gpu';
const pod: Pod = {
  metadata: { uid: 'u' },
  spec: { containers: [{ name: 'c', resources: { requests: { [resource]: '2' } } }] },
};

const claimOf = (name: string, uid: string): ResourceClaim => ({
  metadata: {
    name,
    annotations: { [extendedClaimAnnotation]: 'true' },
    ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name: 'p', uid, controller: true }],
  },
  spec: { devices: { requests: [{ name: 'r', exactly: { deviceClassName: 'gpu', count: 2 } }] } },
});

function usage(claim: ResourceClaim, owner: Pod, others: ResourceClaim[] = []) {
  const context = {
    deviceClass: () => ({ spec: { extendedResourceName: resource } }),
    pod: () => owner,
    claims: () => [claim, ...others],
  };
  return formatAmounts(resourceClaimEvaluator.usage(claim as unknown as KubernetesObject, 0, context));
}

test('a ResourceClaim is charged under its DeviceClass and under both extended resource names of that class', () => {
  expect(usage(claimOf('c', 'another pod'), pod)).toEqual({
    'count/resourceclaims.resource.k8s.io': '1',
    'gpu.deviceclass.resource.k8s.io/devices': '2',
    'requests.deviceclass.resource.kubernetes.io/gpu': '2',
    [`requests.${resource}`]: '2',
  });
});

test('only one ResourceClaim per pod is not charged for extended resources that are already charged to the pod', () => {
  const [first, second] = [claimOf('first', 'u'), claimOf('second', 'u')];
  const naming = {
    ...pod,
    status: { extendedResourceClaimStatus: { resourceClaimName: 'first', requestMappings: [] } },
  };
  const all = [
    usage(first, pod),
    usage(second, pod, [first]),
    usage(first, naming, [second]),
    usage(second, { ...naming, spec: { ...pod.spec!, nodeName: 'a' } }),
  ];
  expect(all.map((one) => one[`requests.${resource}`])).toEqual([undefined, '2', undefined, '2']);
});

test('if several DeviceClasses declare the same extended resource, the newest provides it, and the name breaks a tie', () => {
  const created = (name: string, year: number) => ({
    metadata: { name, creationTimestamp: `${year}-01-01T00:00:00Z` },
    spec: { extendedResourceName: resource },
  });
  expect(classesByResource([created('b', 2026), created('c', 2026), created('a', 2025)]).get(resource)).toBe('b');
});
