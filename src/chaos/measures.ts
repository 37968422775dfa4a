/** Computes the latencies and write gaps of a run, with and without faults. Pure. */
import type { FaultRecord } from './nemesis.ts';
import type { Outcome, RecordedOperation } from './types.ts';

export interface Latencies {
  readonly count: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

export interface Gap {
  readonly startMs: number;
  readonly lengthMs: number;
  /** The fault that the gap is attributed to. */
  readonly fault: string | undefined;
  /** No write followed before the clients stopped. */
  readonly untilEnd?: boolean;
}

/** The period in which the clients sent requests. */
export interface LoadPeriod {
  readonly startMs: number;
  readonly endMs: number;
}

export interface FailureCount {
  readonly outcome: Outcome;
  readonly reason: string;
  readonly count: number;
}

export interface Measures {
  readonly operations: { readonly done: number; readonly refused: number; readonly unknown: number };
  /** The five most frequent reasons why operations were refused or have an unknown outcome, the most frequent first. */
  readonly failures: readonly FailureCount[];
  /**
   * The latencies of completed operations that began or ended during a fault. A fault lasts until it is fully healed.
   */
  readonly duringFaults: Latencies;
  readonly betweenFaults: Latencies;
  /** The five longest periods without an acknowledged write, longest first. */
  readonly longestGaps: readonly Gap[];
  /** Statistics of the longest write gap of each fault, by fault kind. */
  readonly gapsByFault: Readonly<
    Record<string, { readonly count: number; readonly medianMs: number; readonly maxMs: number }>
  >;
}

const shownGaps = 5;
const shownFailures = 5;
/** A gap that starts within this time after the end of a fault is still attributed to that fault. */
const aftermathMs = 1_000;

export function measure(
  operations: readonly RecordedOperation[],
  faults: readonly FaultRecord[],
  load?: LoadPeriod,
): Measures {
  const isDuring = within(faults);
  const answered = operations.filter(({ outcome }) => outcome === 'done');
  const latency = (one: RecordedOperation) => one.endMs - one.call;
  const during = answered.filter((one) => isDuring(one.call) || isDuring(one.endMs));
  const between = answered.filter((one) => !isDuring(one.call) && !isDuring(one.endMs));
  const count = (outcome: string) => operations.filter((one) => one.outcome === outcome).length;
  const gaps = writeGaps(operations, faults, load);
  return {
    operations: { done: answered.length, refused: count('refused'), unknown: count('unknown') },
    failures: countFailures(operations),
    duringFaults: latencies(during.map(latency)),
    betweenFaults: latencies(between.map(latency)),
    longestGaps: [...gaps]
      .sort((a, b) => b.lengthMs - a.lengthMs)
      .slice(0, shownGaps)
      .map(({ owner: _, ...gap }) => gap),
    gapsByFault: gapsByFault(gaps, faults),
  };
}

export function latencies(valuesMs: readonly number[]): Latencies {
  const sorted = [...valuesMs].sort((a, b) => a - b);
  const at = (share: number) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
  return { count: sorted.length, p50Ms: at(0.5), p99Ms: at(0.99), maxMs: sorted.at(-1) ?? 0 };
}

export function isAcknowledgedWrite({ type, outcome, output }: RecordedOperation): boolean {
  return type !== 'read' && outcome === 'done' && output?.succeeded === true;
}

function countFailures(operations: readonly RecordedOperation[]): FailureCount[] {
  const counts = new Map<string, FailureCount>();
  for (const { outcome, reason: message = '' } of operations) {
    if (outcome === 'done') continue;
    // Strips the request and the times from the message, so that failures with the same cause are counted together.
    const reason = message.replace(/^[A-Z]+ \S+: | \(\d{4}-\S+\)|\. Resolution note: $| after [\d.]+s,.*/g, '');
    const key = `${outcome} ${reason}`;
    counts.set(key, { outcome, reason, count: (counts.get(key)?.count ?? 0) + 1 });
  }
  return [...counts.values()].sort((a, b) => b.count - a.count).slice(0, shownFailures);
}

function within(faults: readonly FaultRecord[]): (ms: number) => boolean {
  let low = 0;
  const sorted = [...faults].sort((a, b) => a.startMs - b.startMs);
  return (ms) => {
    // Calls arrive in nearly ascending time order, so the search continues from the last position.
    while (low > 0 && sorted[low - 1]!.endMs >= ms) low--;
    while (low < sorted.length - 1 && sorted[low]!.endMs < ms) low++;
    const fault = sorted[low];
    return fault !== undefined && fault.startMs <= ms && ms <= fault.endMs;
  };
}

interface OwnedGap extends Gap {
  readonly owner: FaultRecord | undefined;
}

/**
 * Returns the periods without an acknowledged write, including those at the start and the end of `load`. A gap belongs
 * to the last fault that started before the gap ended, unless that fault ended more than `aftermathMs` before the gap
 * began.
 */
export function writeGaps(
  operations: readonly RecordedOperation[],
  faults: readonly FaultRecord[],
  load?: LoadPeriod,
): OwnedGap[] {
  const times = operations
    .filter(isAcknowledgedWrite)
    .map(({ endMs }) => endMs)
    .sort((a, b) => a - b);
  if (load) times.unshift(load.startMs);
  const endsInGap = load !== undefined && load.endMs > times.at(-1)!;
  if (endsInGap) times.push(load.endMs);
  const sorted = [...faults].sort((a, b) => a.startMs - b.startMs);
  const gaps: OwnedGap[] = [];
  let next = 0;
  for (let i = 1; i < times.length; i++) {
    const [startMs, endMs] = [times[i - 1]!, times[i]!];
    while (next < sorted.length && sorted[next]!.startMs <= endMs) next++;
    const last = sorted[next - 1];
    const owner = last && startMs <= last.endMs + aftermathMs ? last : undefined;
    gaps.push({
      startMs,
      lengthMs: endMs - startMs,
      fault: owner && `${owner.kind} ${owner.detail}`,
      owner,
      ...(endsInGap && i === times.length - 1 && { untilEnd: true }),
    });
  }
  return gaps;
}

function gapsByFault(gaps: readonly OwnedGap[], faults: readonly FaultRecord[]): Measures['gapsByFault'] {
  const longest = new Map(faults.map((fault) => [fault, 0]));
  for (const { owner, lengthMs } of gaps) if (owner) longest.set(owner, Math.max(longest.get(owner)!, lengthMs));
  const byKind = new Map<string, number[]>();
  for (const [{ kind }, lengthMs] of longest) byKind.set(kind, [...(byKind.get(kind) ?? []), lengthMs]);
  return Object.fromEntries(
    [...byKind].map(([kind, lengths]) => {
      const { count, p50Ms, maxMs } = latencies(lengths);
      return [kind, { count, medianMs: p50Ms, maxMs }];
    }),
  );
}
