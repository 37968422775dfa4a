/** Checks how far watches fell behind the acknowledged writes while the run lasted. Pure. */
import { isAcknowledgedWrite } from '../measures.ts';
import type { FaultRecord } from '../nemesis.ts';
import type { FaultKind, RecordedOperation } from '../types.ts';
import type { Period, WatchTimes } from '../watchers.ts';
import type { CheckResult } from './check-history.ts';

/**
 * The name of the load balancer's endpoint, whose clients must be moved to a serving master. Every other endpoint is a
 * single master.
 */
const balancedWay = 'lb';
/**
 * The faults that separate masters from each other but not from their clients, so that an isolated master can still
 * close its watches.
 */
export const peerFaults: readonly FaultKind[] = ['partition', 'one-way-loss', 'mtu-black-hole'];

/**
 * A watch through the load balancer must deliver every write within `maxStaleMs`, not counting faults that left no
 * quorum or dropped its packets. A watch on a single master is checked only during `peerFaults`, and must deliver the
 * write or be closed within that limit.
 */
export function checkFreshness(
  operations: readonly RecordedOperation[],
  watches: readonly WatchTimes[],
  faults: readonly FaultRecord[],
  maxStaleMs: number,
): CheckResult {
  const writes = operations.filter((one) => isAcknowledgedWrite(one) && one.revision !== undefined);
  const byRevision = writes.toSorted((a, b) => a.revision! - b.revision!);
  const worst = watches.map((watch) => longestLag(byRevision, watch, faults)).sort((a, b) => b.ms - a.ms);
  const findings = worst
    .filter(({ ms }) => ms > maxStaleMs)
    .map(({ via, ms, fromMs }) => {
      const fault = faults.findLast(({ startMs }) => startMs <= fromMs);
      const after = fault ? `${fault.kind} ${fault.detail}` : 'no injected fault';
      return `the watch via ${via} was stale for ${Math.round(ms)} ms, from ${(fromMs / 1000).toFixed(1)} s (${after})`;
    });
  const each = worst.map(({ via, ms }) => `${Math.round(ms)} ms via ${via}`).join(', ');
  return {
    name: 'watches current',
    ok: findings.length === 0,
    detail: `stale for at most ${each}; limit ${maxStaleMs} ms`,
    findings,
  };
}

/**
 * Whether the watch has delivered `revision`. For a watch on a single master, also true if the watch was reopened after
 * `sinceMs`.
 */
export function hasReacted({ via, arrivals, streams }: WatchTimes, revision: number, sinceMs: number): boolean {
  if ((arrivals.at(-1)?.revision ?? 0) >= revision) return true;
  return via !== balancedWay && (streams.at(-1)?.startMs ?? 0) > sinceMs;
}

function longestLag(writes: readonly RecordedOperation[], watch: WatchTimes, faults: readonly FaultRecord[]) {
  const { via, arrivals, streams } = watch;
  const excused = faults.filter(({ kind, breaksQuorum }) => breaksQuorum || kind === 'loss');
  const exposed = faults
    .filter(({ kind }) => peerFaults.includes(kind))
    .flatMap((fault) => streams.map((stream) => intersect(stream, fault)))
    .filter((period) => lengthMs(period) > 0);
  const lastMs = streams.at(-1)?.endMs ?? 0;
  let worst = { via, ms: 0, fromMs: 0 };
  let next = 0;
  for (const { revision, endMs: startMs } of writes) {
    while (next < arrivals.length && arrivals[next]!.revision < revision!) next++;
    const lag = { startMs, endMs: arrivals[next]?.atMs ?? lastMs };
    if (lengthMs(lag) <= worst.ms) continue;
    const ms =
      via === balancedWay
        ? excused.reduce((left, fault) => left - lengthMs(intersect(lag, fault)), lengthMs(lag))
        : exposed.reduce((longest, period) => Math.max(longest, lengthMs(intersect(lag, period))), 0);
    if (ms > worst.ms) worst = { via, ms, fromMs: startMs };
  }
  return worst;
}

function intersect(a: Period, b: Period): Period {
  return { startMs: Math.max(a.startMs, b.startMs), endMs: Math.min(a.endMs, b.endMs) };
}

function lengthMs({ startMs, endMs }: Period): number {
  return Math.max(0, endMs - startMs);
}
