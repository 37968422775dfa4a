import { expect, test } from 'vitest';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { PodDisruptionBudget } from '../../api/generated/types/policy-v1.ts';
import { judgeEviction, spend } from './disruption-budget.ts';

const now = '2026-01-02T03:04:05Z';
const pod = (phase: string, ready: boolean): Pod => ({
  metadata: { name: 'p', labels: { app: 'a' } },
  status: { phase, conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
});
const budget = (status: object = {}, spec: object = {}): PodDisruptionBudget => ({
  metadata: { name: 'b', generation: 2 },
  spec: { selector: { matchLabels: { app: 'a' } }, ...spec },
  status: {
    currentHealthy: 2,
    desiredHealthy: 1,
    disruptionsAllowed: 1,
    expectedPods: 2,
    observedGeneration: 2,
    ...status,
  },
});

test.each([
  [
    'a pod that nobody budgets',
    pod('Running', true),
    [budget({}, { selector: { matchLabels: { app: 'x' } } })],
    'free',
  ],
  ['a budget without a selector', pod('Running', true), [budget({}, { selector: undefined })], 'free'],
  ['a pod that is over', pod('Failed', false), [budget()], 'free'],
  ['a pod that has not begun', pod('Pending', false), [budget()], 'free'],
  ['a ready pod', pod('Running', true), [budget()], 'charge'],
  ['an unready pod where enough are healthy', pod('Running', false), [budget()], 'unready'],
  ['an unready pod where too few are', pod('Running', false), [budget({ currentHealthy: 0 })], 'charge'],
  [
    'an unready pod that may always go',
    pod('Running', false),
    [budget({ currentHealthy: 0 }, { unhealthyPodEvictionPolicy: 'AlwaysAllow' })],
    'unready',
  ],
])('judgeEviction: %s', (_name, subject, budgets, expected) => {
  expect(judgeEviction(subject, budgets).type).toBe(expected);
});

test('judgeEviction rejects a pod that two budgets select', () => {
  expect(() => judgeEviction(pod('Running', true), [budget(), budget()])).toThrow('more than one PodDisruptionBudget');
});

test('spend uses one disruption, records the pod, and sets DisruptionAllowed to False when no disruption is left', () => {
  const spent = spend(budget({ disruptedPods: { q: now } }), 'p', now);
  expect(spent.status).toMatchObject({
    disruptionsAllowed: 0,
    disruptedPods: { q: now, p: now },
    conditions: [{ type: 'DisruptionAllowed', status: 'False', reason: 'InsufficientPods', observedGeneration: 2 }],
  });
  expect(spend(budget({ disruptionsAllowed: 2 }), 'p', now).status?.conditions).toBeUndefined();
});

test.each([
  [
    'that is used up',
    { disruptionsAllowed: 0 },
    429,
    'The disruption budget b needs 1 healthy pods and has 2 currently',
  ],
  [
    'not seen by its controller',
    { observedGeneration: 1 },
    429,
    'The disruption budget b is still being processed by the server.',
  ],
  ['that is negative', { disruptionsAllowed: -1 }, 403, undefined],
])('spend refuses a budget %s', (_name, status, code, cause) => {
  let error: unknown;
  try {
    spend(budget(status), 'p', now);
  } catch (thrown) {
    error = thrown;
  }
  expect(error).toMatchObject({
    code,
    ...(cause && { details: { causes: [{ reason: 'DisruptionBudget', message: cause }] } }),
  });
});
