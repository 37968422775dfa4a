import { expect, test } from 'vitest';
import type { Kind } from '../api/kinds.ts';
import type { Row } from '../api/table.ts';
import { bulkActionsOf, changeOf } from './bulk-actions.ts';
import { runEach } from './run-each.ts';
import { maxSelected, selectedRows, withRange } from './selection.ts';

const row = (name: string, uid = name): Row => ({ key: name, namespace: 'a', name, uid, cells: [], text: '' });
const rows = ['a', 'b', 'c', 'd'].map((name) => row(name));

test('a range is selected in either direction, up to the limit', () => {
  const selected = withRange(rows, new Set(), [3, 1], true);
  expect([...selected]).toEqual(['b', 'c', 'd']);
  expect([...withRange(rows, selected, [2, 2], false)]).toEqual(['b', 'd']);
  const many = Array.from({ length: maxSelected + 1 }, (_, index) => row(`r${index}`));
  expect(withRange(many, new Set(), [0, maxSelected], true).size).toBe(maxSelected);
});

test('hidden and recreated objects are not part of the selection', () => {
  expect(selectedRows([row('a', 'new'), row('b')], new Set(['a', 'b', 'c']))).toEqual([row('b')]);
});

test("a cordon or delete request is bound to one object by its UID, and needs the object's name", () => {
  const kind = { id: 'nodes', kind: 'Node', group: '', version: 'v1', resource: 'nodes', namespaced: false } as Kind;
  const [cordon, , remove] = bulkActionsOf(kind);
  expect(changeOf(cordon!, kind, row('n1', 'u1'), 0)).toMatchObject({
    path: '/api/v1/nodes/n1',
    body: { metadata: { uid: 'u1' }, spec: { unschedulable: true } },
  });
  expect(changeOf(remove!, kind, row('n1', 'u1'), 0).body).toMatchObject({ preconditions: { uid: 'u1' } });
  expect(() => changeOf(remove!, kind, row('', 'u1'), 0)).toThrow('no name');
});

test('a failed item does not stop the other items, but an abort does', async () => {
  const items = Array.from({ length: 20 }, (_, index) => index);
  const outcomes = new Map<number, string>();
  const run = async (item: number) => {
    if (item === 0) throw new Error('forbidden');
  };
  await runEach(items, run, (item, problem) => outcomes.set(item, problem), new AbortController().signal);
  expect([outcomes.size, outcomes.get(0), outcomes.get(19)]).toEqual([20, 'forbidden', '']);
  const stop = new AbortController();
  const started: number[] = [];
  await runEach(
    items,
    async (item) => started.push(item),
    () => stop.abort(),
    stop.signal,
  );
  expect(started).toEqual([0, 1, 2, 3]);
});
