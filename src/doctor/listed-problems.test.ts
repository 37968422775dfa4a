import { expect, test } from 'vitest';
import { type ProblemKind, problemOf } from '../health/problem.ts';
import { findingsOf } from './findings.ts';
import { furtherWarnings, warningsOf } from './listed-problems.ts';
import type { HostReport } from './types.ts';

const problem = (kind: ProblemKind, subject: string, name: string) =>
  problemOf(kind, { kind: subject, name }, `${kind} of ${name}`, 'Mend it', 'a secret');

test('doctor adds the problems that its own checks have not found, as warnings without their details', () => {
  const backups = Array.from({ length: 30 }, (_, index) => problem('volume-backup-failed', 'VolumeBackup', `${index}`));
  const problems = [
    problem('node-not-ready', 'Node', 'n1'),
    problem('node-not-ready', 'Node', 'n2'),
    problem('certificate-expired', 'Certificate', 'node n1'),
    problem('certificate-expired', 'Certificate', 'node n2'),
    problem('addon-failed', 'Addon', 'ingress'),
    ...backups,
  ];
  const findings = [
    findingsOf('members').failure('node n1 did not report: refused', 'Start it'),
    ...warningsOf(backups),
  ];
  const reports = [{ role: 'node', name: 'n2', certificates: [] } as unknown as HostReport];
  expect(furtherWarnings(problems, findings, reports)).toEqual([
    findingsOf('certificates').warning('certificate-expired of node n1', 'Mend it'),
    findingsOf('nodes').warning('node-not-ready of n2', 'Mend it'),
    findingsOf('addons').warning('addon-failed of ingress', 'Mend it'),
  ]);
});
