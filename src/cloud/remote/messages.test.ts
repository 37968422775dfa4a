import { expect, test } from 'vitest';
import { sourceRangesAnnotation } from '../../api/kinds/service/source-ranges.ts';
import { toBalancer } from './messages.ts';

test.each([
  ['192.0.2.0/24, 2001:db8::/32', [], ['192.0.2.0/24', '2001:db8::/32']],
  ['192.0.2.0/24', ['10.0.0.0/8'], ['10.0.0.0/8']],
  ['192.0.2.0/24,', [], ['0.0.0.0/32']],
  ['', [], []],
  ['0.0.0.0/0', [], []],
])(
  'computes the source ranges for the provider from the annotation %j and the field %j',
  (annotation, field, expected) => {
    const metadata = { annotations: { [sourceRangesAnnotation]: annotation } };
    expect(toBalancer({ metadata, spec: { loadBalancerSourceRanges: field } }, []).sourceRanges).toEqual(expected);
  },
);
