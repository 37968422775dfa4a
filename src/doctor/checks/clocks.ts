/** Compares the members' wall clocks, with offsets computed as in NTP. The command's own clock cancels out. Pure. */
import { findingsOf, label } from '../findings.ts';
import type { Finding, TimedReport } from '../types.ts';

const { ok, warning, failure } = findingsOf('clocks');
/**
 * The offsets above which a clock is reported. A large offset can make other hosts reject new tokens and certificates
 * as not yet valid.
 */
const maxOffsetMs = { warning: 1_000, failure: 60_000 } as const;

export function checkClocks(reports: readonly TimedReport[]): Finding[] {
  if (new Set(reports.map(({ address }) => address)).size < 2) return [];
  const clocks = reports.map((report) => {
    const [mostMs, leastMs] = [report.askedAtMs - report.sentAtMs, report.answeredAtMs - report.receivedAtMs];
    return { report, offsetMs: (mostMs + leastMs) / 2, errorMs: Math.abs(mostMs - leastMs) / 2 };
  });
  const median = clocks.toSorted((a, b) => a.offsetMs - b.offsetMs)[clocks.length >> 1]!;
  const findings = clocks.flatMap(({ report, offsetMs, errorMs }) => {
    const aheadMs = offsetMs - median.offsetMs;
    const certainMs = Math.abs(aheadMs) - errorMs - median.errorMs;
    if (certainMs <= maxOffsetMs.warning) return [];
    return (certainMs > maxOffsetMs.failure ? failure : warning)(
      `the clock of ${label(report)} is ${(Math.abs(aheadMs) / 1000).toFixed(1)} s ${aheadMs > 0 ? 'ahead of' : 'behind'} ${label(median.report)}`,
      'Enable time synchronization on every machine: timedatectl set-ntp true',
    );
  });
  if (findings.length > 0) return findings;
  const spreadMs =
    Math.max(...clocks.map((it) => it.offsetMs + it.errorMs)) -
    Math.min(...clocks.map((it) => it.offsetMs - it.errorMs));
  return [ok(`the clocks differ by at most ${Math.ceil(spreadMs)} ms`)];
}
