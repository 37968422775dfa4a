/** Runs the host and network checks over the members' reports, and reports measurements that failed. Pure. */
import { checkBackups } from './checks/backups.ts';
import { checkCertificates } from './checks/certificates.ts';
import { checkClocks } from './checks/clocks.ts';
import { checkDisks } from './checks/disk.ts';
import { checkEncryption } from './checks/encryption.ts';
import { checkFirewalls } from './checks/firewall.ts';
import { checkMtu } from './checks/mtu.ts';
import { checkPorts } from './checks/ports.ts';
import { findingsOf, label } from './findings.ts';
import type { Finding, HostReport, TimedReport } from './types.ts';

/** A check without measurements yields no findings. */
export function diagnose(reports: readonly TimedReport[]): Finding[] {
  const checks = [
    checkDisks,
    checkPorts,
    checkMtu,
    checkClocks,
    checkFirewalls,
    checkEncryption,
    checkCertificates,
    checkBackups,
  ];
  return [...checks.flatMap((check) => check(reports)), ...reports.flatMap(failedMeasurements)];
}

function failedMeasurements(report: HostReport): Finding[] {
  return Object.entries(report.errors).map(([check, error]) => {
    const { warning, failure } = findingsOf(check as Finding['check']);
    const message = `${label(report)} could not be checked: ${error}`;
    return check === 'disk'
      ? failure(message, 'Check that the disk is writable and not full ("df", "dmesg")')
      : warning(message, 'Correct that on the machine, then run "trimast doctor" again');
  });
}
