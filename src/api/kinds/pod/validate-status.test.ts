import { expect, test } from 'vitest';
import type { Pod } from '../../generated/types/core-v1.ts';
import { context, create, kind } from '../testing/harness.ts';

const { strategy } = kind('Pod');
const mapping = { containerName: 'a', resourceName: 'example.com/gpu', requestName: 'r' };
const pod = create('Pod', {
  spec: { containers: [{ name: 'a', image: 'b', resources: { limits: { 'example.com/gpu': '1' } } }] },
});
const withClaim = (...requestMappings: object[]) => ({
  ...pod,
  status: { extendedResourceClaimStatus: { resourceClaimName: 'c', requestMappings } },
});

test('extendedResourceClaimStatus needs at least one request mapping, each unique and naming a container and a resource that the container requests', () => {
  const refused = (...mappings: object[]) =>
    strategy.validateStatusUpdate!(withClaim(...mappings), pod).map(({ field }) => field.split('.').at(-1));
  expect(refused(mapping)).toEqual([]);
  expect(refused()).toEqual(['requestMappings']);
  expect(refused(mapping, mapping)).toEqual(['requestMappings[1]']);
  expect(refused({ ...mapping, containerName: 'x' })).toEqual(['containerName']);
  expect(refused({ ...mapping, resourceName: 'example.com/x' })).toEqual(['resourceName']);
});

test('a status update that omits extendedResourceClaimStatus keeps the stored value', () => {
  const next = { ...pod, status: { phase: 'Running' } };
  strategy.prepareForStatusUpdate!(next, withClaim(mapping), context);
  expect((next as Pod).status?.extendedResourceClaimStatus?.resourceClaimName).toBe('c');
});
