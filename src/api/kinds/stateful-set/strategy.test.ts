import { expect, test } from 'vitest';
import type { StatefulSet } from '../../generated/types/apps-v1.ts';
import { create, update } from '../testing/harness.ts';

const labels = { app: 'db' };
const template = { metadata: { labels }, spec: { containers: [{ name: 'a', image: 'b' }] } };
const set = { metadata: { name: 'db' }, spec: { selector: { matchLabels: labels }, template } };

test('maxUnavailable defaults to 1, and omitting it changes no generation', () => {
  const rollingUpdate = { partition: 0, maxUnavailable: 1 };
  expect(create('StatefulSet', set)).toHaveProperty('spec.updateStrategy.rollingUpdate', rollingUpdate);
  const { object } = update('StatefulSet', set, (changed) => {
    delete (changed as StatefulSet).spec!.updateStrategy!.rollingUpdate!.maxUnavailable;
  });
  expect(object.metadata?.generation).toBe(1);
});

test('an update names each immutable field that it changes', () => {
  const { fields } = update('StatefulSet', set, (changed) => {
    Object.assign((changed as StatefulSet).spec!, { replicas: 3, serviceName: 'x', podManagementPolicy: 'Parallel' });
  });
  expect(fields).toEqual(['spec.serviceName', 'spec.podManagementPolicy']);
});
