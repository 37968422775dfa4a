import { expect, test } from 'vitest';
import { selectRows } from '../text/select-rows.ts';
import { readDiscovery } from './kinds.ts';
import { allows } from './rights.ts';
import { RowSet } from './row-set.ts';
import { type Column, type Row, readRow } from './table.ts';

const columns: Column[] = ['Name', 'Status', 'Restarts', 'Age'].map((name) => ({
  name,
  type: 'string',
  description: '',
  priority: 0,
}));

function row(name: string, status = 'Running', restarts: unknown = 0, ageDays = 1): Row {
  const creationTimestamp = new Date(Date.UTC(2026, 0, 30 - ageDays)).toISOString();
  const cells = [name, status, restarts, 'stale'];
  return readRow(columns, cells, { name, namespace: 'a', creationTimestamp }, Date.UTC(2026, 0, 30));
}

test("RowSet keeps rows in the server's order, regardless of the order of insertion", () => {
  const set = new RowSet();
  for (const name of ['b', 'd', 'a', 'c', 'b', 'e']) set.put(row(name));
  set.delete('a/d');
  set.delete('a/nothing');
  expect(set.rows.map(({ name }) => name)).toEqual(['a', 'b', 'c', 'e']);
});

test('ages are stored as timestamps, so that they keep advancing', () => {
  const nowMs = Date.UTC(2026, 0, 30);
  expect(row('a').cells[3]).toEqual({ sinceMs: nowMs - 86_400_000 });
  const seen = readRow([{ ...columns[0]!, name: 'Last Seen' }], ['5m'], { name: 'e' }, nowMs);
  expect(seen.cells).toEqual([{ sinceMs: nowMs - 300_000 }]);
});

test('the filter requires every word to match; numbers sort by value, and ages from the youngest', () => {
  const rows = [
    row('web-1', 'Running', '2 (5m ago)', 3),
    row('web-2', 'CrashLoopBackOff', 14, 1),
    row('db', 'Running', 0, 2),
  ];
  const names = (find: string, sort: string) => selectRows(rows, columns, { find, sort }).map(({ name }) => name);
  expect(selectRows(rows, columns, { find: ' ', sort: '' })).toBe(rows);
  expect(names('WEB crash', '')).toEqual(['web-2']);
  expect(names('', '-Restarts')).toEqual(['web-2', 'web-1', 'db']);
  expect(names('', 'Age')).toEqual(['web-2', 'db', 'web-1']);
});

test('discovery returns only listable kinds, in the preferred version', () => {
  const pods = { resource: 'pods', responseKind: { kind: 'Pod' }, scope: 'Namespaced', verbs: ['get', 'list'] };
  const reviews = {
    resource: 'tokenreviews',
    responseKind: { kind: 'TokenReview' },
    scope: 'Cluster',
    verbs: ['create'],
  };
  const versions = ['v1', 'v1beta1'].map((version) => ({ version, resources: [pods, reviews] }));
  const found = readDiscovery({ items: [{ metadata: { name: 'x.io' }, versions }] });
  expect(found).toMatchObject([{ id: 'pods.x.io', version: 'v1', kind: 'Pod', namespaced: true }]);
});

test('permissions on a kind honor wildcards, and ignore rules with resourceNames', () => {
  const rule = { verbs: ['get', 'list'], apiGroups: [''], resources: ['pods'] };
  const pods = { group: '', resource: 'pods' };
  expect(allows({ resourceRules: [rule] }, 'list', pods)).toBe(true);
  expect(allows({ resourceRules: [rule] }, 'delete', pods)).toBe(false);
  expect(allows({ resourceRules: [{ ...rule, resourceNames: ['one'] }] }, 'list', pods)).toBe(false);
  expect(allows({ resourceRules: [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'] }] }, 'list', pods)).toBe(true);
  expect(allows(undefined, 'list', pods)).toBe(false);
});

test('permissions on an object honor resourceNames, and subresources need their own rules', () => {
  const apps = { verbs: ['patch'], apiGroups: ['apps'] };
  const web = { group: 'apps', resource: 'deployments' };
  const scale = { group: 'apps', resource: 'deployments/scale' };
  const named = { resourceRules: [{ ...apps, resources: ['deployments'], resourceNames: ['web'] }] };
  expect(allows(named, 'patch', web, 'web')).toBe(true);
  expect(allows(named, 'patch', web, 'other')).toBe(false);
  expect(allows(named, 'patch', scale, 'web')).toBe(false);
  expect(allows({ resourceRules: [{ ...apps, resources: ['*/scale'] }] }, 'patch', scale, 'web')).toBe(true);
});
