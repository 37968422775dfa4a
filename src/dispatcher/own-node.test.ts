import { expect, test } from 'vitest';
import { ownNode, sameOwnNode } from './own-node.ts';

test('an agent is told when the volumesInUse of its Node change, but not its conditions', () => {
  const node = { status: { volumesInUse: ['a'] } };
  expect(ownNode(node).status).toEqual(node.status);
  expect(sameOwnNode(node, { status: {} })).toBe(false);
  expect(sameOwnNode(node, { status: { ...node.status, conditions: [{ type: 'Ready', status: 'True' }] } })).toBe(true);
});
