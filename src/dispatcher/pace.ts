/**
 * Computes the intervals of heartbeats, Lease renewals and progress messages. A heartbeat costs a master far more than
 * its bytes, because it wakes a connection whose state is no longer in the CPU's caches. Larger clusters therefore use
 * longer intervals. Pure.
 */
import { heartbeatIntervalMs, leaseRenewIntervalMs, maxHeartbeatIntervalMs, progressIntervalMs } from './limits.ts';

/**
 * The heartbeat interval grows by `heartbeatIntervalMs` per this many nodes. That keeps the heartbeats of idle agents
 * at no more than 100 per second in total, until the interval reaches its limit.
 */
const nodesPerInterval = 200;
/**
 * The longest Lease renewal interval. If kube-controller-manager replaces Trimast's controllers, it tolerates one
 * failed renewal at this interval.
 */
const maxLeaseRenewIntervalMs = 20_000;

export interface Pace {
  readonly heartbeatMs: number;
  readonly leaseRenewMs: number;
  readonly progressMs: number;
}

/**
 * Returns the intervals for a cluster of this size. The heartbeat interval starts at `heartbeatIntervalMs` and does not
 * grow beyond `graceMs`, which bounds how late a dead node is noticed.
 */
export function paceFor(nodes: number, graceMs: number): Pace {
  const limit = Math.floor(Math.min(graceMs, maxHeartbeatIntervalMs) / heartbeatIntervalMs);
  const heartbeatMs = heartbeatIntervalMs * Math.max(1, Math.min(limit, Math.ceil(nodes / nodesPerInterval)));
  return {
    heartbeatMs,
    leaseRenewMs: Math.min(maxLeaseRenewIntervalMs, Math.max(leaseRenewIntervalMs, 2 * heartbeatMs)),
    progressMs: Math.max(progressIntervalMs, 3 * heartbeatMs),
  };
}
