import { expect, test } from 'vitest';
import type { Cell } from '../api/table.ts';
import { selectRows } from './select-rows.ts';

function sorted(cells: readonly Cell[], sort = 'X'): unknown[] {
  const rows = cells.map((cell, index) => ({ key: String(index), namespace: '', name: '', cells: [cell], text: '' }));
  const columns = [{ name: 'X', type: 'string', description: '', priority: 0 }];
  return selectRows(rows, columns, { find: '', sort }).map((row) => row.cells[0]);
}

test.each([
  ['quantities', ['500Mi', '1G', '1Gi', '20Gi', '1Ti']],
  ['CPU amounts', ['5m', '250m', 1, '1500m']],
  ['durations', ['30s', '2m10s', '5m', '3h', '2d']],
  [
    'addresses',
    ['9.0.0.1', '10.0.0.2', '10.0.0.10', '10.0.1.1,10.0.0.1', '::1', 'fd00::9', 'fd00::a', 'fd00::10', 'fd00:1::'],
  ],
  ['networks', ['10.0.2.0/24', '10.0.10.0/8', '10.0.10.0/24']],
  ['restarts', [0, '2 (5m ago)', '14 (1s ago)']],
  ['names', ['db', 'web-2', 'web-10']],
])('%s sort by value', (_, ordered) => {
  expect(sorted(ordered.toReversed())).toEqual(ordered);
  expect(sorted(ordered, '-X')).toEqual(ordered.toReversed());
});

test('cells without a value come last in both directions', () => {
  expect(sorted(['<none>', '2Gi', '', '1Ti'])).toEqual(['2Gi', '1Ti', '<none>', '']);
  expect(sorted(['<none>', '2Gi', '', '1Ti'], '-X')).toEqual(['1Ti', '2Gi', '<none>', '']);
});
