import { expect, test } from 'vitest';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { ManualClock } from '../../lib/clock.ts';
import { DeletedLostNodes, isBeingCleanedUp } from './lost-nodes.ts';

const node = (name: string, status: string): Node => ({
  metadata: { name },
  status: { conditions: [{ type: 'Ready', status }] },
});

test('DeletedLostNodes remembers only a deleted lost Node, until its name is reused', () => {
  const lost = new DeletedLostNodes(new ManualClock());
  lost.observe(node('ready', 'True'), true);
  lost.observe(node('silent', 'Unknown'), false);
  lost.observe(node('off', 'Unknown'), true);
  expect(['ready', 'silent', 'off'].filter((name) => lost.has(name))).toEqual(['off']);
  lost.observe(node('off', 'True'), false);
  expect(lost.has('off')).toBe(false);
});

test('DeletedLostNodes forgets the oldest Nodes above its limit, and any Node after ten minutes', () => {
  const clock = new ManualClock();
  const lost = new DeletedLostNodes(clock);
  for (let i = 0; i <= 5_000; i++) lost.observe(node(`n${i}`, 'Unknown'), true);
  clock.advance(599_999);
  expect([lost.has('n0'), lost.has('n5000')]).toEqual([false, true]);
  clock.advance(1);
  expect(lost.has('n5000')).toBe(false);
});

test('a finished, deleted pod is being cleaned up until its grace period is 0', () => {
  const pod = (deletionGracePeriodSeconds?: number) => ({
    metadata: { deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds },
    status: { phase: 'Failed' },
  });
  expect([30, undefined, 0].map((seconds) => isBeingCleanedUp(pod(seconds)))).toEqual([true, true, false]);
});
