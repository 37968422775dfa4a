import { expect, test } from 'vitest';
import { definitionOf, specOf } from '../../custom-resources/testing.ts';
import { formatWarnings } from './format-warnings.ts';

const withFormats = (...formats: string[]) =>
  definitionOf(
    specOf(Object.fromEntries(formats.map((format, index) => [`f${index}`, { type: 'string' as const, format }]))),
  );

test('warns once per unrecognized string format', () => {
  const definition = withFormats('int32', 'date-time', 'int32', 'k8s-short-name', 'ipv4', 'semver');
  expect(formatWarnings(definition)).toEqual(['unrecognized format "int32"', 'unrecognized format "semver"']);
});

test('ignores the formats of numbers, and checks strings nested in lists and maps', () => {
  const number = { type: 'integer', format: 'int128' };
  const text = { type: 'string', format: 'int-or-string' };
  const definition = definitionOf(
    specOf({ a: number, b: { type: 'array', items: { type: 'object', additionalProperties: text } } }),
  );
  expect(formatWarnings(definition)).toEqual(['unrecognized format "int-or-string"']);
});

test('an update warns only about newly added formats', () => {
  expect(formatWarnings(withFormats('int32', 'semver'), withFormats('int32'))).toEqual([
    'unrecognized format "semver"',
  ]);
});

test('warns about a set of objects, but not about a set of strings', () => {
  const setOf = (type: 'object' | 'string') =>
    definitionOf(specOf({ a: { type: 'array', 'x-kubernetes-list-type': 'set', items: { type } } }));
  expect(formatWarnings(setOf('object'))).toEqual([expect.stringContaining('set for items of type "object"')]);
  expect(formatWarnings(setOf('string'))).toEqual([]);
});
