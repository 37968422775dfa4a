import { describe, expect, it } from 'vitest';
import type { NodeStatus } from '../api/generated/types/core-v1.ts';
import { lacksAllocatable, mergeNodeStatus } from './status-merge.ts';

describe('extended resources that were patched onto a Node', () => {
  const nodeInfo = { machineID: 'a' } as NodeStatus['nodeInfo'];
  const reported = {
    capacity: { cpu: '2', 'a.com/gpu': '4' },
    allocatable: { cpu: '1', 'a.com/gpu': '3' },
    nodeInfo,
  };
  const patched = { ...reported, capacity: { ...reported.capacity, 'a.com/dongle': '5', 'hugepages-1Gi': '1Gi' } };

  it("survive the agent's status report and become allocatable", () => {
    expect(lacksAllocatable(patched, reported)).toBe(true);
    const merged = mergeNodeStatus(patched, reported);
    expect(merged.capacity).toEqual({ ...reported.capacity, 'a.com/dongle': '5' });
    expect(merged.allocatable).toEqual({ ...reported.allocatable, 'a.com/dongle': '5' });
    expect(lacksAllocatable(merged, reported)).toBe(false);
  });

  it('stop being allocatable when their capacity is removed', () => {
    const removed = { ...reported, allocatable: { ...reported.allocatable, 'a.com/dongle': '5' } };
    expect(lacksAllocatable(removed, reported)).toBe(true);
    expect(mergeNodeStatus(removed, reported)).toEqual(reported);
  });

  it("are dropped when the Node's machine ID changes", () => {
    const other = { ...reported, nodeInfo: { machineID: 'b' } as NodeStatus['nodeInfo'] };
    expect(mergeNodeStatus(patched, other)).toEqual(other);
  });
});
