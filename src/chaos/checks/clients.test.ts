import { expect, test } from 'vitest';
import type { FaultRecord } from '../nemesis.ts';
import { parseConnections } from '../pod-client.ts';
import type { FaultKind, RecordedOperation } from '../types.ts';
import { checkFreshness } from './check-freshness.ts';
import { checkPodClient } from './check-pod-client.ts';

const fault = (kind: FaultKind, breaksQuorum = false): FaultRecord => ({
  ...{ kind, detail: 'm1', breaksQuorum },
  ...{ startMs: 10_000, healMs: 40_000, endMs: 40_000 },
});
const write = { type: 'create', outcome: 'done', output: { succeeded: true }, revision: 5, endMs: 11_000 };

test.each<[string, string, FaultRecord, number, number, boolean]>([
  ['stays open on a master that is cut off', 'm1', fault('partition'), 50_000, 40_000, false],
  ['is ended by a master that is cut off', 'm1', fault('partition'), 14_000, 40_000, true],
  ['waits on a paused master', 'm1', fault('pause'), 50_000, 40_000, true],
  ['is ended, but not moved by the load balancer', 'lb', fault('partition'), 14_000, 40_000, false],
  ['is moved by the load balancer', 'lb', fault('partition'), 14_000, 15_000, true],
  ['waits while there is no quorum', 'lb', fault('kill-all', true), 14_000, 41_000, true],
])('checkFreshness judges a watch that %s', (_, via, injected, streamEndMs, arrivalMs, ok) => {
  const streams = [
    { startMs: 0, endMs: streamEndMs },
    { startMs: Math.max(streamEndMs, arrivalMs), endMs: 60_000 },
  ];
  const watch = { via, streams, arrivals: [{ revision: 5, atMs: arrivalMs }] };
  expect(checkFreshness([write as RecordedOperation], [watch], [injected], 10_000).ok).toBe(ok);
});

test.each<[string, FaultRecord[], number[], boolean]>([
  ['during a clean restart', [fault('restart')], [10_500], false],
  ['soon after a power loss', [fault('power-off')], [10_500, 14_900], true],
  ['late after a power loss', [fault('power-off')], [15_100], false],
  ['before any fault', [fault('power-off')], [2_000], false],
  ['while there is no quorum', [fault('kill-all', true)], [39_000], true],
  ["briefly after the user's own faults", [], [1_000, 4_000, 30_000], true],
  ["for long after the user's own fault", [], [1_000, 4_000, 7_000], false],
])('checkPodClient judges connections that fail %s', (_, faults, failedAtMs, ok) => {
  const connections = failedAtMs.map((startMs) => ({ startMs, ok: false }));
  expect(checkPodClient(connections, faults).ok).toBe(ok);
});

test('a failed connection is dated by its start, and a pod without connections fails the check', () => {
  const log = '2026-01-01T00:00:01.000000000Z ok\n2026-01-01T00:00:02.100000000Z failed\n';
  expect(parseConnections(log, Date.parse('2026-01-01T00:00:00Z'))).toEqual([{ startMs: 1_100, ok: false }]);
  expect(checkPodClient([], []).ok).toBe(false);
});
