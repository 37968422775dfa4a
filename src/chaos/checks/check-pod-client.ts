/** Checks the connections that a pod made to the Service `default/kubernetes`. Pure. */
import type { FaultRecord } from '../nemesis.ts';
import type { PodConnection } from '../pod-client.ts';
import type { FaultKind } from '../types.ts';
import type { CheckResult } from './check-history.ts';

/** The time that nodes get to stop routing pods' connections to a master that is lost. */
export const withdrawalLimitMs = 5_000;
/** A connection that starts up to this long before a fault can still fail because of it. */
const inFlightMs = 1_000;
const maxFindings = 5;
const cleanFaults: readonly FaultKind[] = ['restart', 'rolling-restart', 'clock'];
/**
 * The faults that excuse failed connections until they are healed. They drop the pod's own packets, slow the election,
 * or make a master exit at an unknown moment.
 */
const lastingFaults: readonly FaultKind[] = ['loss', 'delay', 'link-delay', 'disk-slow-all', 'disk-full', 'disk-error'];

/**
 * Checks that connections failed only around a fault. If `faults` is empty, the user is assumed to cause faults by
 * hand, and the first failure of each series counts as the start of a fault.
 */
export function checkPodClient(connections: readonly PodConnection[], faults: readonly FaultRecord[]): CheckResult {
  const name = 'pods reach the API';
  if (connections.length === 0)
    return { name, ok: false, detail: "no connection attempts could be read from the pod's log", findings: [] };
  const failedAtMs = connections.filter(({ ok }) => !ok).map(({ startMs }) => startMs);
  const findings: string[] = [];
  let latestMs = 0;
  let seriesStartMs = 0;
  for (const [index, atMs] of failedAtMs.entries()) {
    if (index === 0 || atMs - failedAtMs[index - 1]! > withdrawalLimitMs) seriesStartMs = atMs;
    const fault = faults.findLast(({ startMs }) => startMs - inFlightMs <= atMs);
    const sinceMs = atMs - (fault?.startMs ?? seriesStartMs);
    latestMs = Math.max(latestMs, sinceMs);
    if (faults.length === 0 ? sinceMs <= withdrawalLimitMs : faults.some((one) => excuses(one, atMs))) continue;
    const cause = fault ? `${fault.kind} ${fault.detail}` : 'the first failure';
    findings.push(`a connection failed at ${(atMs / 1000).toFixed(1)} s, ${Math.round(sinceMs)} ms after ${cause}`);
  }
  const latest = failedAtMs.length > 0 ? `, the latest ${Math.round(latestMs)} ms after its fault` : '';
  const detail = `${failedAtMs.length} of ${connections.length} connections failed${latest}; failures are allowed for ${withdrawalLimitMs} ms after a fault, but not in a clean restart`;
  return { name, ok: findings.length === 0, detail, findings: findings.slice(0, maxFindings) };
}

function excuses({ kind, breaksQuorum, startMs, endMs }: FaultRecord, atMs: number): boolean {
  if (cleanFaults.includes(kind) && !breaksQuorum) return false;
  const lostMs = breaksQuorum || lastingFaults.includes(kind) ? endMs : startMs;
  return atMs >= startMs - inFlightMs && atMs <= lostMs + withdrawalLimitMs;
}
