import { expect, test } from 'vitest';
import { toV2 } from './autoscaling-v1.ts';

test.each([
  ['metrics', '{}'],
  ['metrics', '[null]'],
  ['current-metrics', '{}'],
  ['current-metrics', '[null]'],
  ['conditions', '{}'],
  ['behavior', '[]'],
  ['behavior', '{'],
])('ignores a %s annotation of %s', (name, text) => {
  const spec = { scaleTargetRef: { kind: 'Deployment', name: 'web' }, maxReplicas: 3 };
  const annotations = { [`autoscaling.alpha.kubernetes.io/${name}`]: text };
  expect(toV2({ metadata: { name: 'a', annotations }, spec })).toEqual(toV2({ metadata: { name: 'a' }, spec }));
});
