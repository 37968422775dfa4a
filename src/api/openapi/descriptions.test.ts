import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { descriptionOf, packDescriptions } from './descriptions.ts';

test('the committed descriptions are current', () => {
  const committed = readFileSync(new URL('../generated/descriptions.json', import.meta.url), 'utf8');
  expect(committed === packDescriptions(), 'run node tools/kinds/generate-descriptions.ts').toBe(true);
});

test('kinds that share a name have the description of their own group', () => {
  expect(descriptionOf('io.k8s.api.core.v1.Event')?.field('count')).toContain('number of times');
  expect(descriptionOf('io.k8s.api.events.v1.Event')?.field('count')).toBeUndefined();
  expect(descriptionOf('io.k8s.api.events.v1.Event')?.field('note')).toContain('human-readable');
});
