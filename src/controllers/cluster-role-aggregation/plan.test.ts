import { expect, test } from 'vitest';
import type { ClusterRole } from '../../api/generated/types/rbac-v1.ts';
import { planAggregation } from './plan.ts';

const rule = (resource: string) => ({ verbs: ['get'], apiGroups: [''], resources: [resource] });
const part = (name: string, labels: Record<string, string>, ...resources: string[]): ClusterRole => ({
  metadata: { name, labels },
  rules: resources.map(rule),
});
const whole: ClusterRole = {
  metadata: { name: 'view', labels: { to: 'view' } },
  aggregationRule: { clusterRoleSelectors: [{ matchLabels: { to: 'view' } }, { matchLabels: { to: 'all' } }] },
};

test('collects the rules of the other matching roles in name order, without duplicates', () => {
  const roles = [
    part('b', { to: 'view' }, 'pods', 'nodes'),
    part('a', { to: 'all' }, 'pods'),
    part('c', {}, 'secrets'),
    whole,
  ];
  expect(planAggregation(whole, roles)).toEqual([rule('pods'), rule('nodes')]);
});

test('plans nothing for a role that is not aggregated or is up to date, and clears the rules if no role matches', () => {
  const roles = [part('a', { to: 'all' }, 'pods')];
  expect(planAggregation(part('x', {}, 'pods'), roles)).toBeUndefined();
  expect(planAggregation({ ...whole, rules: [rule('pods')] }, roles)).toBeUndefined();
  expect(planAggregation({ ...whole, rules: [rule('pods')] }, [])).toEqual([]);
});
