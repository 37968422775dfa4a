import { expect, test } from 'vitest';
import { planMoves } from './placement.ts';
import { planRestores } from './restore-plan.ts';
import { claim, node, pod, stored, volume } from './testing/objects.ts';

const cluster = {
  claims: ['a', 'b', 'c'].map((name) => claim(name)),
  volumes: [volume('a', 'n1'), volume('b', 'n1'), volume('c', 'n2')],
  nodes: [node('n1'), node('n2')],
  pods: [pod('a', 'b')],
};
const all = { namespace: undefined, claims: [] };
const backups = ['a', 'b', 'c'].map((name) => stored(name, 1));

test('restores volumes to nodes with the old names, and otherwise keeps volumes together that shared a node', () => {
  const nodesOf = (nodes: string[]) =>
    planRestores(all, backups, { ...cluster, nodes: nodes.map(node) }).restores.map((one) => one.node);
  expect(nodesOf(['x', 'n1', 'n2'])).toEqual(['n1', 'n1', 'n2']);
  expect(nodesOf(['x', 'y'])).toEqual(['x', 'x', 'y']);
  expect(() => nodesOf([])).toThrow('no ready node');
});

test("a whole-cluster restore uses only each claim's own backups, and reports the claims that it omits", () => {
  const mixed = [stored('a', 1, { uid: 'former tenant' }), stored('b', 1), stored('gone', 1)];
  const { restores, notes } = planRestores(all, mixed, cluster);
  expect(restores.map(({ key }) => key)).toEqual(['shop/b']);
  expect(notes.join('\n')).toMatch(/shop\/a .*deleted claim.*\nshop\/c .*no backup\nshop\/gone/);
  expect(planRestores({ namespace: 'shop', claims: [] }, mixed, cluster).restores).toHaveLength(3);
});

test('a backup ID of another claim is refused', () => {
  expect(() => planRestores({ namespace: 'shop', claims: ['a'], snapshot: 'b-1' }, backups, cluster)).toThrow(
    'no backup',
  );
});

test('claims of one pod move together or not at all', () => {
  expect(planMoves(cluster, ['shop/a', 'shop/b'], undefined)).toEqual([{ claims: [claim('a'), claim('b')], to: 'n2' }]);
  expect(() => planMoves(cluster, ['shop/a'], 'n2')).toThrow('specify both claims');
  const halfMoved = {
    ...cluster,
    volumes: [volume('a', 'n1'), volume('b', 'n3')],
    nodes: ['n1', 'n2', 'n3'].map(node),
  };
  expect(planMoves(halfMoved, ['shop/a'], undefined)).toEqual([{ claims: [claim('a')], to: 'n3' }]);
});
