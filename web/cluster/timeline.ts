/** Computes the leader history as fractions of the plot's time span. Pure. */
import type { ControlPlane, Reign } from '../api/control-plane.ts';
import { formatDuration } from '../text/duration.ts';

const longestMs = 6 * 3_600_000;
/** The plot spans at least a minute, even for a cluster that has just started. */
const shortestMs = 60_000;

/** An interval of the plot. Both values are fractions from 0 to 1. */
export interface Stretch {
  readonly from: number;
  readonly width: number;
}

export interface Timeline {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly lanes: readonly { readonly name: string; readonly stretches: readonly Stretch[] }[];
  /** The periods without a leader. */
  readonly gaps: readonly Stretch[];
}

/** `names` are the lanes, in order. Former leaders that are no longer masters get lanes after them. */
export function timelineOf(
  { leaders, nowMs }: Pick<ControlPlane, 'leaders' | 'nowMs'>,
  names: readonly string[],
): Timeline {
  const { sinceMs, reigns } = leaders;
  const fromMs = Math.min(Math.max(sinceMs, nowMs - longestMs), nowMs - shortestMs);
  const place = (a: number, b: number): Stretch[] => {
    const from = Math.max(0, (a - fromMs) / (nowMs - fromMs));
    const width = Math.min(1, (b - fromMs) / (nowMs - fromMs)) - from;
    return width > 0 ? [{ from, width }] : [];
  };
  const shown = reigns.filter(({ untilMs = nowMs }) => untilMs >= fromMs);
  const former = shown.map(({ name }) => name).filter((name) => !names.includes(name));
  return {
    fromMs,
    untilMs: nowMs,
    lanes: [...names, ...new Set(former)].map((name) => ({
      name,
      stretches: shown.filter((one) => one.name === name).flatMap((one) => place(one.fromMs, one.untilMs ?? nowMs)),
    })),
    gaps: reigns.flatMap(({ untilMs }, index) => {
      const next = reigns[index + 1]?.fromMs ?? nowMs;
      return untilMs === undefined ? [] : place(untilMs, next);
    }),
  };
}

export interface Change {
  readonly atMs: number;
  readonly term: number;
  readonly text: string;
}

/** Returns the latest leader changes, newest first. */
export function describeChanges({ reigns }: ControlPlane['leaders'], max: number): Change[] {
  return reigns
    .map((reign, index): Change => ({ atMs: reign.fromMs, term: reign.term, text: describe(reign, reigns[index - 1]) }))
    .slice(-max)
    .reverse();
}

function describe({ name, fromMs }: Reign, before: Reign | undefined): string {
  if (!before) return `${name} is the earliest known leader`;
  const gapMs = fromMs - (before.untilMs ?? fromMs);
  const after =
    gapMs <= 0 ? 'immediately' : `after ${gapMs < 1_000 ? `${gapMs} ms` : formatDuration(gapMs)} without a leader`;
  return before.name === name ? `${name} was re-elected ${after}` : `${name} took over from ${before.name} ${after}`;
}
