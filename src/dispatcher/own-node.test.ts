import { expect, test } from 'vitest';
import type { NodeCondition } from '../api/generated/types/core-v1.ts';
import { ownNode, sameOwnNode } from './own-node.ts';

test('an agent is told when the volumesInUse of its Node change', () => {
  const node = { status: { volumesInUse: ['a'] } };
  expect(ownNode(node).status).toEqual(node.status);
  expect(sameOwnNode(node, { status: {} })).toBe(false);
});

test("an agent is told when its Node's readiness changes, but not of heartbeat times or other conditions", () => {
  const nodeWith = (...conditions: NodeCondition[]) => ({ status: { conditions } });
  const ready = { type: 'Ready', status: 'True' };
  expect(sameOwnNode(nodeWith(ready), nodeWith({ ...ready, status: 'False' }))).toBe(false);
  const pressure = { type: 'DiskPressure', status: 'True' };
  expect(sameOwnNode(nodeWith(ready), nodeWith(pressure, { ...ready, lastHeartbeatTime: 'later' }))).toBe(true);
});
