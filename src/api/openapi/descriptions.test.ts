import { expect, test } from 'vitest';
import { createKindRegistry } from '../registry.ts';
import { descriptionOf } from './descriptions.ts';

test('every built-in kind has a description', () => {
  const schemas = createKindRegistry({ mutatingAdmissionPolicies: true }).definitions.map(({ schema }) => schema);
  const missing = schemas.filter((schema) => !descriptionOf(schema)?.about);
  expect(missing, 'run node tools/kinds/generate-descriptions.ts').toEqual([]);
});

test('kinds that share a name have the description of their own group', () => {
  expect(descriptionOf('io.k8s.api.core.v1.Event')?.field('count')).toContain('number of times');
  expect(descriptionOf('io.k8s.api.events.v1.Event')?.field('count')).toBeUndefined();
  expect(descriptionOf('io.k8s.api.events.v1.Event')?.field('note')).toContain('human-readable');
});
