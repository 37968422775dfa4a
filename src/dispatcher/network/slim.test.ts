import { expect, test } from 'vitest';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { sameSlim, slimNetworkNode } from './slim.ts';

const node = (name: string, number: number, status: string, lastHeartbeatTime = '2026-01-01T00:00:00Z'): Node => ({
  metadata: { name, uid: name },
  spec: { podCIDR: `10.1.${number}.0/24`, podCIDRs: [`10.1.${number}.0/24`] },
  status: {
    addresses: [{ type: 'InternalIP', address: `192.0.2.${number}` }],
    conditions: [
      { type: 'MemoryPressure', status: 'False', lastHeartbeatTime },
      { type: 'Ready', status, lastHeartbeatTime, message: 'the agent runs' },
    ],
  },
});

// While a node's agent is down, its DNS queries go to the next ready neighbor, so nodes need each other's readiness.
test('a Node on the network stream includes its readiness but not its heartbeat times', () => {
  const told = slimNetworkNode(node('a', 1, 'True'));
  expect(told.status!.conditions).toEqual([{ type: 'Ready', status: 'True' }]);
  expect(sameSlim(told, slimNetworkNode(node('a', 1, 'True', '2026-01-01T00:01:00Z')))).toBe(true);
  expect(sameSlim(told, slimNetworkNode(node('a', 1, 'Unknown')))).toBe(false);
});
