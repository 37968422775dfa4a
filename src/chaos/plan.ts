/**
 * Derives the kind, time and duration of each fault from a seed, so that a run can be repeated. The leader is looked up
 * only when a fault is injected.
 */
import { Prng } from '../lib/prng.ts';
import type { FaultKind } from './types.ts';

export interface PlannedFault {
  /** Milliseconds since the start of the run. A fault waits until the previous one is healed. */
  readonly atMs: number;
  readonly holdMs: number;
  readonly kind: FaultKind;
  /** The seed for the fault's own random choices. */
  readonly seed: number;
}

export interface PlanOptions {
  readonly seed: number;
  readonly durationMs: number;
  /** A kind that is listed twice is injected twice as often. */
  readonly faults: readonly FaultKind[];
  /** Mean time from one fault to the next. */
  readonly everyMs: number;
}

/** No fault is planned for the start or the end of a run, which provides a baseline. */
export const quietStartMs = 2_000;
const quietEndMs = 1_000;

const holds: Record<FaultKind, readonly [lowMs: number, highMs: number]> = {
  kill: [200, 1_500],
  'kill-all': [200, 1_000],
  restart: [100, 500],
  'rolling-restart': [0, 0],
  pause: [500, 3_000],
  partition: [500, 3_000],
  loss: [1_000, 4_000],
  delay: [1_000, 4_000],
  clock: [1_000, 4_000],
  'disk-full': [1_500, 3_000],
  'disk-error': [1_500, 3_000],
  'disk-slow': [1_500, 4_000],
  'disk-slow-all': [2_000, 30_000],
  'link-delay': [2_000, 30_000],
  'one-way-loss': [2_000, 30_000],
  'mtu-black-hole': [2_000, 30_000],
  'power-off': [2_000, 30_000],
};

export function planFaults(options: PlanOptions): PlannedFault[] {
  if (options.faults.length === 0) return [];
  const prng = new Prng(options.seed);
  const planned: PlannedFault[] = [];
  // Every entry of `options.faults` is drawn once before any is drawn again, so that a short run covers as many kinds
  // as possible.
  let bag: FaultKind[] = [];
  for (let atMs = quietStartMs; ; atMs += Math.round(options.everyMs * (0.5 + prng.float()))) {
    if (bag.length === 0) bag = shuffled(options.faults, prng);
    const kind = bag.pop()!;
    const [lowMs, highMs] = holds[kind];
    const holdMs = prng.integer(lowMs, Math.max(lowMs, Math.min(highMs, options.everyMs)));
    if (atMs + holdMs > options.durationMs - quietEndMs) return planned;
    planned.push({ atMs, holdMs, kind, seed: prng.uint32() });
  }
}

function shuffled<T>(items: readonly T[], prng: Prng): T[] {
  const result = [...items];
  for (let i = result.length - 1; i > 0; i--) {
    const other = prng.integer(0, i);
    [result[i], result[other]] = [result[other]!, result[i]!];
  }
  return result;
}
