import { expect, test } from 'vitest';
import type { CapacityRequestPolicy } from '../../../api/generated/types/resource-v1.ts';
import { formatQuantity } from '../../../api/meta/quantity.ts';
import { shareOf } from './capacity.ts';

const range = { default: '2Gi', validRange: { min: '1Gi', max: '5Gi', step: '1Gi' } };
const values = { default: '1Gi', validValues: ['1Gi', '4Gi'] };
const fractions = { default: '100m', validRange: { min: '100m', step: '250m' } };

test.each<[CapacityRequestPolicy | undefined, string | undefined, string | undefined]>([
  [undefined, undefined, '8Gi'],
  [undefined, '3Gi', '3Gi'],
  [undefined, '9Gi', undefined],
  [undefined, '-1', undefined],
  [range, undefined, '2Gi'],
  [range, '1', '1Gi'],
  [range, '2049Mi', '3Gi'],
  [range, '5121Mi', undefined],
  [values, '1025Mi', '4Gi'],
  [values, '5Gi', undefined],
  [fractions, '0.4', '600m'],
])('with the policy %j, a request for %s consumes %s', (requestPolicy, memory, consumed) => {
  const device = { name: 'd', capacity: { memory: { value: '8Gi', requestPolicy } } };
  const amount = shareOf(device, { requests: memory ? { memory } : {} })?.get('memory');
  expect(amount && formatQuantity(amount)).toBe(consumed);
});

test('a device without the requested capacity does not fit', () => {
  expect(shareOf({ name: 'd' }, { requests: { memory: '1' } })).toBeUndefined();
});
