/**
 * Checks that every node encrypts pod traffic if any does, and reports the nodes' WireGuard problems. `ports.ts`
 * reports unreachable tunnels. Pure.
 */
import { findingsOf, label } from '../findings.ts';
import type { Finding, HostReport } from '../types.ts';

const { ok, failure } = findingsOf('encryption');

export function checkEncryption(reports: readonly HostReport[]): Finding[] {
  const encrypting = reports.filter(({ encryption }) => encryption?.isOn);
  if (encrypting.length === 0) return [];
  const findings = reports.flatMap((report) => {
    const { isOn, error } = report.encryption ?? {};
    if (isOn === false)
      return failure(
        `${label(report)} does not encrypt pod traffic, but other nodes do`,
        'Give network.encryption the same value on all masters. To turn encryption off, set it to "none"',
      );
    if (error === undefined) return [];
    return failure(`${label(report)} drops pod traffic to other nodes: ${error}`, 'Correct that; the agent retries');
  });
  for (const problem of new Set(encrypting.flatMap(({ encryption }) => encryption!.problems)))
    findings.push(
      failure(
        `${problem}, so pod traffic to it is dropped`,
        'Check that its agent runs, is up to date and has wireguard-tools. Delete the Node if the machine is gone',
      ),
    );
  return findings.length > 0 ? findings : [ok('pod traffic is encrypted with WireGuard')];
}
