/** The state of one probe: counts results against its thresholds, and computes when it is due. Pure. */
import type { Probe } from '../../api/generated/types/core-v1.ts';

export type ProbeKind = 'startup' | 'liveness' | 'readiness';

export interface ProbeState {
  readonly kind: ProbeKind;
  readonly probe: Probe;
  /**
   * The verdict so far: `unknown` until a threshold is reached, unless a success was restored after an agent restart.
   */
  readonly result: 'unknown' | 'success' | 'failure';
  readonly successes: number;
  readonly failures: number;
  readonly dueAtMs: number;
}

const seconds = (value: number | undefined, fallback: number) => (value ?? fallback) * 1000;

export function initialProbeState(kind: ProbeKind, probe: Probe, startedAtMs: number): ProbeState {
  const dueAtMs = startedAtMs + seconds(probe.initialDelaySeconds, 0);
  return { kind, probe, result: 'unknown', successes: 0, failures: 0, dueAtMs };
}

export function probeTimeoutMs(probe: Probe): number {
  return Math.max(1000, seconds(probe.timeoutSeconds, 1));
}

/** The spacing of the grid to which probes are aligned, as a fraction of their period. */
const ALIGNMENT = 0.05;

/**
 * Aligns steadily succeeding probes to a grid, so that they run in groups. With 200 probes at the default period, a
 * node then wakes twice a second instead of twenty times. A probe that has just failed, or whose verdict was not yet
 * success, is never moved.
 */
function aligned(atMs: number, periodMs: number): number {
  const gridMs = periodMs * ALIGNMENT;
  return Math.round(atMs / gridMs) * gridMs;
}

/**
 * Returns the state after one probe result. `ok` is undefined if the probe could not be run; then only the due time
 * changes.
 */
export function afterResult(state: ProbeState, ok: boolean | undefined, nowMs: number): ProbeState {
  const periodMs = Math.max(1000, seconds(state.probe.periodSeconds, 10));
  const isSteady = ok === true && state.result === 'success';
  const dueAtMs = isSteady ? aligned(nowMs + periodMs, periodMs) : nowMs + periodMs;
  if (ok === undefined) return { ...state, dueAtMs };
  const successes = ok ? state.successes + 1 : 0;
  const failures = ok ? 0 : state.failures + 1;
  let { result } = state;
  if (ok && successes >= (state.probe.successThreshold ?? 1)) result = 'success';
  if (!ok && failures >= (state.probe.failureThreshold ?? 3)) result = 'failure';
  return { ...state, successes, failures, result, dueAtMs };
}
