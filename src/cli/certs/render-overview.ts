/** Renders a table of a cluster's certificates, with holder, expiry, issuer and any action needed. */
import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commonName } from '../../lib/tls/certificate-problem.ts';
import { parseCertificates } from '../../lib/tls/pem.ts';
import type { CertificateOverview } from '../../server/certificates/certificate-api.ts';
import { renderTable } from '../render-table.ts';

const dayMs = 86_400_000;
/** A certificate is overdue when less than this share of its lifetime remains. Masters renew long before that. */
const lateShare = 1 / 6;
/**
 * How many members that have not reported their certificates are listed by name. One process may simulate thousands of
 * nodes, which report only on changes.
 */
const shownSilent = 5;

export interface CertificateFile {
  readonly file: string;
  readonly name: string;
  readonly issuer: string;
  readonly beginsMs: number;
  readonly endsMs: number;
}

/** Describes the certificates in the PKI directory and its `front-proxy` subdirectory. */
export function filesOverview(folder: string | undefined): CertificateFile[] {
  if (folder === undefined) return [];
  return [folder, join(folder, 'front-proxy')].flatMap((one) =>
    (existsSync(one) ? readdirSync(one) : [])
      .filter((name) => name.endsWith('.crt'))
      .sort()
      .flatMap((name) => describeFile(join(one, name))),
  );
}

function describeFile(file: string): CertificateFile[] {
  const text = readFileSync(file, 'utf8');
  // Lists every certificate of `ca.crt`, but only the first of other files, where the rest is the issuer chain.
  const all = file.endsWith('/ca.crt') ? parseCertificates(text) : [new X509Certificate(text)];
  return all.map(({ subject, issuer, validFrom, validTo }) => ({
    file,
    name: commonName(subject),
    issuer: commonName(issuer),
    beginsMs: Date.parse(validFrom),
    endsMs: Date.parse(validTo),
  }));
}

interface Row extends Pick<CertificateFile, 'name' | 'issuer' | 'beginsMs' | 'endsMs'> {
  readonly kind: string;
  /** Returns the action to recommend. `late` means that renewal is overdue. */
  readonly advice: (late: boolean) => string;
}

function adviceFor(kind: string, hasExpired: boolean): string {
  if (hasExpired && kind === 'master') return 'start it: then it renews its own';
  if (hasExpired && kind === 'node') return 'on its machine: trimast certs enrol';
  return 'look into its log: it should have been renewed';
}

export function renderOverview(
  overview: CertificateOverview | undefined,
  files: readonly CertificateFile[],
  nowMs: number,
): string {
  const members = overview?.members ?? [];
  const known = new Set(members.map(({ name }) => name));
  const authorities = overview?.authorities ?? [];
  const rows: Row[] = [
    ...authorities.map(({ name, beginsMs, endsMs, signs }) => ({
      ...{ kind: 'authority', name, beginsMs, endsMs, issuer: signs ? 'signs the others' : '' },
      advice: (late: boolean) => (late ? 'trimast certs authority replace' : ''),
    })),
    ...members.map(({ kind, name, beginsMs, endsMs, issuer }) => ({
      ...{ kind, name, beginsMs, endsMs, issuer },
      advice: (late: boolean) => (late ? adviceFor(kind, endsMs < nowMs) : ''),
    })),
    ...files
      .filter(({ name }) => !known.has(name) && !authorities.some((one) => one.name === name))
      .map(({ file, name, beginsMs, endsMs, issuer }) => ({
        ...{ kind: 'file', name, beginsMs, endsMs, issuer },
        advice: (late: boolean) => (late ? `issue it anew: ${file}` : ''),
      })),
  ];
  const table = rows.map(({ kind, name, beginsMs, endsMs, issuer, advice }) => {
    const late = endsMs - nowMs < (endsMs - beginsMs) * lateShare;
    const until = new Date(endsMs).toISOString().slice(0, 16).replace('T', ' ');
    return [kind, name, until, left(endsMs - nowMs), issuer, advice(late)];
  });
  const silent = overview?.unknown ?? [];
  const unknown = silent.slice(0, shownSilent).map((name) => ['', name, '-', '-', '-', 'has not reported yet']);
  if (silent.length > shownSilent) unknown.push(['', `and ${silent.length - shownSilent} more`, '-', '-', '-', '']);
  const change = overview?.change;
  const more = change
    ? `\nThe authority is being replaced, step "${change.step}": "trimast certs authority follow" shows how far that is.\n`
    : '';
  return renderTable([['KIND', 'NAME', 'UNTIL (UTC)', 'LEFT', 'SIGNED BY', 'TO DO'], ...table, ...unknown]) + more;
}

export function left(ms: number): string {
  if (ms < 0) return 'expired';
  if (ms >= 2 * dayMs) return `${Math.floor(ms / dayMs)} days`;
  return ms >= 7_200_000 ? `${Math.floor(ms / 3_600_000)} h` : `${Math.floor(ms / 60_000)} min`;
}
