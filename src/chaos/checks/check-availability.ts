/** Checks that the cluster never went without an acknowledged write for longer than a limit. Pure. */
import type { Gap } from '../measures.ts';
import type { FaultRecord } from '../nemesis.ts';
import type { CheckResult } from './check-history.ts';

const maxFindings = 5;

/** Time during which a fault left no quorum does not count: no cluster can write then. */
export function checkAvailability(gaps: readonly Gap[], faults: readonly FaultRecord[], maxGapMs: number): CheckResult {
  const withoutQuorum = faults.filter((fault) => fault.breaksQuorum);
  const counted = gaps
    .map((gap) => ({ gap, ms: withoutQuorum.reduce((left, fault) => left - overlapMs(gap, fault), gap.lengthMs) }))
    .sort((a, b) => b.ms - a.ms);
  const tooLong = counted.filter(({ ms }) => ms > maxGapMs);
  const exception = withoutQuorum.length > 0 ? ', not counting faults that left no quorum' : '';
  return {
    name: 'writes available',
    ok: tooLong.length === 0,
    detail: `longest gap ${Math.round(counted[0]?.ms ?? 0)} ms${exception}; limit ${maxGapMs} ms`,
    findings: tooLong.slice(0, maxFindings).map(({ gap }) => describeGap(gap)),
  };
}

function overlapMs({ startMs, lengthMs }: Gap, fault: FaultRecord): number {
  return Math.max(0, Math.min(startMs + lengthMs, fault.endMs) - Math.max(startMs, fault.startMs));
}

function describeGap({ startMs, lengthMs, fault, untilEnd }: Gap): string {
  const when = `from ${(startMs / 1000).toFixed(1)} s${untilEnd ? ' until the end of the run' : ''}`;
  return `no write for ${Math.round(lengthMs)} ms, ${when} (${fault ?? 'no injected fault'})`;
}
