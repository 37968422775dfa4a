/**
 * A cluster may be restored more than once, from the same backup or on hosts that know nothing of each other. Clients
 * and old disks must not confuse two of these incarnations, so epochs and revisions are derived from the clock. If the
 * clocks are right, a later incarnation gets higher ones.
 */
const originMs = Date.UTC(2025, 0, 1);
/** Far above the expected write rate. Revisions have 48 bits, which is enough for 89 years. */
const revisionsPerSecond = 100_000;
/** A clock beyond this date is ignored, so that it cannot exhaust the epochs and revisions. */
const latestMs = Date.UTC(2060, 0, 1);

function secondsSinceOrigin(nowMs: number): number {
  return nowMs > latestMs ? 0 : Math.max(0, Math.floor((nowMs - originMs) / 1_000));
}

/** Returns a new epoch for a cluster whose masters share no counter. It is above all `known` epochs. */
export function laterEpoch(nowMs: number, ...known: readonly number[]): number {
  return Math.max(secondsSinceOrigin(nowMs), ...known.map((epoch) => epoch + 1));
}

export function laterRevision(nowMs: number): number {
  return secondsSinceOrigin(nowMs) * revisionsPerSecond;
}
