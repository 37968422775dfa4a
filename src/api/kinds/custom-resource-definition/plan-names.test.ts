import { expect, it } from 'vitest';
import { definitionOf, specOf } from '../../custom-resources/testing.ts';
import type { CustomResourceDefinition } from '../../generated/types/apiextensions-v1.ts';
import { planNames } from './plan-names.ts';

const nowMs = Date.parse('2024-01-01T00:00:00Z');
const schema = specOf({});

function conditions(definition: CustomResourceDefinition): string[] {
  return (definition.status?.conditions ?? []).map(({ type, status, reason }) => `${type}=${status} ${reason}`);
}

function accepted(
  definition: CustomResourceDefinition,
  others: CustomResourceDefinition[] = [],
): CustomResourceDefinition {
  return { ...definition, status: planNames(definition, others, nowMs) ?? definition.status };
}

it('accepts unused names and establishes the definition', () => {
  const first = accepted(definitionOf(schema));
  expect(conditions(first)).toEqual(['NamesAccepted=True NoConflicts', 'Established=True InitialNamesAccepted']);
  expect(first.status?.acceptedNames).toMatchObject({ plural: 'things', kind: 'Thing', shortNames: ['th'] });
  expect(planNames(first, [], nowMs)).toBeUndefined();
});

it('a second definition with conflicting names is not established', () => {
  const first = accepted(definitionOf(schema));
  const wanted = definitionOf(schema);
  const second = {
    ...wanted,
    spec: { ...wanted.spec, names: { ...wanted.spec.names, plural: 'others', singular: 'other' } },
  };
  const waiting = accepted(second, [first]);
  expect(conditions(waiting)).toEqual(['NamesAccepted=False ListKindConflict', 'Established=False NotAccepted']);
  expect(waiting.status?.acceptedNames).toMatchObject({ plural: 'others' });
  expect(waiting.status?.acceptedNames?.shortNames).toBeUndefined();
  expect(conditions(accepted(waiting))).toEqual([
    'NamesAccepted=True NoConflicts',
    'Established=True InitialNamesAccepted',
  ]);
});

it('an established definition keeps its accepted names when new ones conflict', () => {
  const first = accepted(definitionOf(schema));
  const other = structuredClone(first);
  other.status!.acceptedNames = { plural: 'others', kind: 'Other', shortNames: ['ot'] };
  const renamed = { ...first, spec: { ...first.spec, names: { ...first.spec.names, shortNames: ['ot'] } } };
  const after = accepted(renamed, [other]);
  expect(conditions(after)).toEqual([
    'NamesAccepted=False ShortNamesConflict',
    'Established=True InitialNamesAccepted',
  ]);
  expect(after.status?.acceptedNames?.shortNames).toEqual(['th']);
});

it.each([
  ['https://github.com/kubernetes/kubernetes/pull/1', 'True ApprovedAnnotation'],
  ['unapproved, for tests', 'False UnapprovedAnnotation'],
  ['me', 'False InvalidAnnotation'],
  [undefined, 'False MissingAnnotation'],
])('reports the approval condition in a Kubernetes-owned group: %s', (approved, expected) => {
  const { metadata, spec, ...rest } = definitionOf(schema);
  const annotations = approved === undefined ? {} : { 'api-approved.kubernetes.io': approved };
  const definition = { ...rest, metadata: { ...metadata, annotations }, spec: { ...spec, group: 'things.k8s.io' } };
  const status = accepted(definition);
  expect(conditions(status).at(-1)).toBe(`KubernetesAPIApprovalPolicyConformant=${expected}`);
  expect(planNames(status, [], nowMs)).toBeUndefined();
});
