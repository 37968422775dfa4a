/** Finds certificates that are invalid according to the clock of their master or node, or whose renewal is overdue. */
import { readFile } from 'node:fs/promises';
import { parseCertificates } from '../../lib/tls/pem.ts';
import { alarmAtMs } from '../../pki/renewal/due.ts';
import { findingsOf, label } from '../findings.ts';
import type { CertificateFacts, Finding, HostReport } from '../types.ts';

const { ok, warning, failure } = findingsOf('certificates');
const iso = (time: string | number) => new Date(time).toISOString().replace('.000', '');

/** Reads the leaf of a chain, or the last certificate to expire in a CA bundle. */
export function readCertificates(files: readonly string[]): Promise<CertificateFacts[]> {
  return Promise.all(
    files.map(async (file) => {
      const all = parseCertificates(await readFile(file));
      const chosen = all.find(({ ca }) => !ca) ?? all.sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo))[0];
      if (!chosen) throw new Error(`${file} holds no certificate`);
      return { file, isCa: chosen.ca, validFrom: iso(chosen.validFrom), validTo: iso(chosen.validTo) };
    }),
  );
}

export function checkCertificates(reports: readonly HostReport[]): Finding[] {
  const all = reports.flatMap((report) => (report.certificates ?? []).map((it) => ({ ...it, report })));
  const findings = all.flatMap(({ report, file, isCa, validFrom, validTo }) => {
    const subject = `${label(report)}: ${file}`;
    const nowMs = report.answeredAtMs;
    if (nowMs < Date.parse(validFrom))
      return failure(
        `${subject} is not valid before ${validFrom}`,
        `Check the machine's clock, which says ${iso(nowMs)}`,
      );
    const rotate = isCa ? 'Replace the CA: trimast certs authority replace' : undefined;
    if (nowMs > Date.parse(validTo)) {
      const renew =
        report.role === 'node' ? 'run "trimast certs enrol" on it' : 'restart the master, which then renews it';
      return failure(`${subject} expired at ${validTo}`, rotate ?? `If the machine's clock is right, ${renew}`);
    }
    if (nowMs < alarmAtMs({ validFrom, validTo })) return [];
    return warning(
      `${subject} expires at ${validTo}`,
      rotate ?? 'Automatic renewal is overdue. Run "trimast certs renew" and read the member\'s log',
    );
  });
  if (findings.length > 0 || all.length === 0) return findings;
  return [ok(`all are valid; the first expires at ${all.map(({ validTo }) => validTo).sort()[0]}`)];
}
