import { expect, test } from 'vitest';
import type { StatefulSet } from '../../generated/types/apps-v1.ts';
import { context, create, kind, update } from '../testing/harness.ts';

const labels = { app: 'db' };
const template = { metadata: { labels }, spec: { containers: [{ name: 'a', image: 'b' }] } };
const set = { metadata: { name: 'db' }, spec: { selector: { matchLabels: labels }, template } };

test('maxUnavailable defaults to 1, and an update that omits it does not increment the generation', () => {
  const rollingUpdate = { partition: 0, maxUnavailable: 1 };
  expect(create('StatefulSet', set)).toHaveProperty('spec.updateStrategy.rollingUpdate', rollingUpdate);
  const { object } = update('StatefulSet', set, (changed) => {
    delete (changed as StatefulSet).spec!.updateStrategy!.rollingUpdate!.maxUnavailable;
  });
  expect(object.metadata?.generation).toBe(1);
});

test('an update is rejected with one error for each immutable field that it changes', () => {
  const { fields } = update('StatefulSet', set, (changed) => {
    Object.assign((changed as StatefulSet).spec!, { replicas: 3, serviceName: 'x', podManagementPolicy: 'Parallel' });
  });
  expect(fields).toEqual(['spec.serviceName', 'spec.podManagementPolicy']);
});

test('a stored StatefulSet without maxUnavailable gets the default only when its spec changes', () => {
  const { strategy } = kind('StatefulSet');
  const stored = create('StatefulSet', set);
  delete (stored as StatefulSet).spec!.updateStrategy!.rollingUpdate!.maxUnavailable;
  const afterScaling = (replicas: number) => {
    const next = structuredClone(stored);
    (next as StatefulSet).spec!.replicas = replicas;
    strategy.setDefaults!(next);
    strategy.prepareForUpdate!(next, stored, context);
    return (next as StatefulSet).spec?.updateStrategy?.rollingUpdate?.maxUnavailable;
  };
  expect([afterScaling(1), afterScaling(2)]).toEqual([undefined, 1]);
});
