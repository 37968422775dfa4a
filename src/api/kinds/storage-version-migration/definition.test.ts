import { expect, test } from 'vitest';
import { causes, create, kind, update } from '../testing/harness.ts';

const name = 'StorageVersionMigration';
const migrationOf = (resource: object) => ({ metadata: { name: 'a' }, spec: { resource } });
const secrets = migrationOf({ group: '', resource: 'secrets' });
const conditions = (...types: string[]) => ({
  conditions: types.map((type) => ({ type, status: 'True', reason: 'R', lastTransitionTime: '2026-01-01T00:00:00Z' })),
});

test('a migration must name a valid resource, which is immutable', () => {
  expect(causes(name, secrets)).toEqual([]);
  expect(causes(name, migrationOf({ group: 'A' }))).toEqual([
    'spec.resource.resource Required',
    'spec.resource.group Invalid',
  ]);
  expect(update(name, secrets, (one) => Object.assign(one, migrationOf({ resource: 'pods' }))).fields).toEqual([
    'spec',
  ]);
});

test.each<[object, object, string[]]>([
  [{}, { ...conditions('Running'), resourceVersion: '5' }, []],
  [conditions('Running'), conditions('Succeeded'), []],
  [{}, { resourceVersion: '05' }, ['status.resourceVersion']],
  [{ resourceVersion: '5' }, { resourceVersion: '6' }, ['status.resourceVersion']],
  [{}, conditions('Succeeded', 'Failed'), ['status.conditions']],
  [conditions('Failed'), conditions('Running'), ['status.conditions']],
  [conditions('Succeeded'), {}, ['status.conditions']],
])('a status update from %j to %j has errors in the fields %j', (before, status, expected) => {
  const old = { ...create(name, secrets), status: before };
  expect(kind(name).strategy.validateStatusUpdate!({ ...old, status }, old).map(({ field }) => field)).toEqual(
    expected,
  );
});
