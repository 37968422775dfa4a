/** The leader's verdict on whether a master should receive traffic from pods. Pure. */
import type { Health } from '../../lb/health-check.ts';

/** Raft counts a peer as inactive after one election timeout. A short pause must not withdraw its endpoint. */
export const inactiveLimitMs = 1_000;
/** If a master takes part in Raft while its checks get no response for this long, a firewall is the likely cause. */
export const blockedLimitMs = 30_000;

export interface MasterObservation {
  /** The latest result of the master's `/readyz` check. Absent if there is none yet. */
  readonly health?: Pick<Health, 'state' | 'reason'> | undefined;
  /** How long Raft has counted the master as inactive. Absent if it is active. */
  readonly inactiveMs?: number | undefined;
  /** How long the master has been active in Raft with the same `health.state`. */
  readonly steadyMs?: number | undefined;
}

export type EndpointVerdict = { readonly ready: true } | { readonly ready: false; readonly reason: string };

/**
 * Returns undefined if the endpoint must stay as it is. A master that reports itself `unready` is withdrawn. One that
 * takes part in Raft is not withdrawn for a `late` or `unreachable` result, because it may be busy, or a firewall may
 * block only the leader. It is restored if its checks stay `late`, but not if they stay `unreachable`, because a
 * starting master does not listen yet.
 */
export function endpointReadiness({
  health,
  inactiveMs,
  steadyMs = 0,
}: MasterObservation): EndpointVerdict | undefined {
  if (health?.state === 'unready') return { ready: false, reason: health.reason };
  if (inactiveMs === undefined) {
    const isBlocked = health?.state === 'late' && steadyMs >= blockedLimitMs;
    return health?.state === 'ready' || isBlocked ? { ready: true } : undefined;
  }
  if (health?.state === 'unreachable') return { ready: false, reason: health.reason };
  return inactiveMs >= inactiveLimitMs ? { ready: false, reason: 'it does not respond to the leader' } : undefined;
}
