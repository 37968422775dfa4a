/**
 * How often the routine messages of a node are due. A heartbeat costs a master far more than its bytes, because it
 * wakes a connection whose state is no longer in the CPU's caches. Larger clusters therefore use longer intervals.
 * Pure.
 */
import { heartbeatIntervalMs, leaseRenewIntervalMs, maxHeartbeatIntervalMs, progressIntervalMs } from './limits.ts';

/** The interval grows by one base interval per this many nodes, which keeps a master at 100 heartbeats per second. */
const nodesPerInterval = 200;
/** kube-controller-manager, where it replaces ours, tolerates one failed renewal at this interval. */
const maxLeaseRenewIntervalMs = 20_000;

export interface Pace {
  readonly heartbeatMs: number;
  readonly leaseRenewMs: number;
  readonly progressMs: number;
}

/** The interval never exceeds `graceMs`, so a dead node is noticed within twice the grace period. */
export function paceFor(nodes: number, graceMs: number): Pace {
  const limit = Math.floor(Math.min(graceMs, maxHeartbeatIntervalMs) / heartbeatIntervalMs);
  const heartbeatMs = heartbeatIntervalMs * Math.max(1, Math.min(limit, Math.ceil(nodes / nodesPerInterval)));
  return {
    heartbeatMs,
    leaseRenewMs: Math.min(maxLeaseRenewIntervalMs, Math.max(leaseRenewIntervalMs, 2 * heartbeatMs)),
    progressMs: Math.max(progressIntervalMs, 3 * heartbeatMs),
  };
}
