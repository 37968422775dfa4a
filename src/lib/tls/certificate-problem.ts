/** Explains why a certificate is rejected: which certificate, what is wrong with it, and what was expected. Pure. */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';

export interface CertificateProblem {
  /** The Node.js error code: OpenSSL's error name, or ERR_TLS_CERT_ALTNAME_INVALID. */
  readonly code: string;
  /** Undefined if the peer presented no certificate. */
  readonly certificate: X509Certificate | undefined;
  /** The trusted CAs. */
  readonly trusted: readonly X509Certificate[];
  /** The host name or address that the certificate should have named. */
  readonly host?: string | undefined;
  readonly nowMs: number;
}

/** Returns a clause to follow the peer's name, such as `its certificate "system:node:worker-1" has expired: ...`. */
export function explainCertificate({ code, certificate, trusted, host, nowMs }: CertificateProblem): string {
  if (!certificate) return 'it shows no certificate';
  const its = `its certificate "${commonName(certificate.subject)}"`;
  const here = `here it is ${iso(nowMs)}`;
  const issuer = trusted.find((one) => certificate.checkIssued(one) && certificate.verify(one.publicKey));
  // An expired CA causes the same error code as an expired certificate, so check both.
  for (const [one, whose] of [
    [certificate, its],
    [issuer, `the authority "${commonName(issuer?.subject ?? '')}", which signed ${its},`],
  ] as const) {
    if (!one) continue;
    if (Date.parse(one.validTo) < nowMs)
      return `${whose} has expired: it was valid until ${iso(Date.parse(one.validTo))}, and ${here}`;
    if (Date.parse(one.validFrom) > nowMs)
      return `${whose} is not valid yet, only from ${iso(Date.parse(one.validFrom))} on, and ${here}: one of the two clocks is wrong`;
  }
  if (!issuer) {
    const by = commonName(certificate.issuer);
    const names = trusted.map((one) => commonName(one.subject));
    return names.includes(by)
      ? `${its} was signed by an older or newer authority of the same name, "${by}", whose key is not trusted here`
      : `${its} was signed by another authority, "${by}"; trusted here: ${names.map((one) => `"${one}"`).join(', ') || 'none'}`;
  }
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return `${its} is for ${namesOf(certificate)}, and not for ${host === undefined ? 'the name that was called' : host}`;
  return `${its} is not accepted: ${code}`;
}

/** Whether a connection failed because of the peer's certificate. */
export function isCertificateError({ code = '' }: NodeJS.ErrnoException): boolean {
  return /CERT|SIGNATURE|INVALID_(CA|PURPOSE)/.test(code);
}

/** Removes the current time from a problem's text, so that repeats compare equal. */
export function withoutTime(problem: string): string {
  return problem.replace(/here it is [\d:.TZ-]+/g, '');
}

/**
 * Extracts the CN from a subject in the Node.js format, which has one attribute per line. Without a CN, returns the
 * whole subject on one line.
 */
export function commonName(subject: string): string {
  const found = subject.split('\n').find((line) => line.startsWith('CN='));
  return found ? found.slice('CN='.length) : subject.replaceAll('\n', ', ');
}

/** Returns the certificate's subject alternative names, comma-separated and IP addresses first, or "no name at all". */
export function namesOf({ subjectAltName = '' }: X509Certificate): string {
  const names = subjectAltName
    .split(', ')
    .map((one) => one.replace(/^(DNS|IP Address):/, ''))
    .filter((one) => one !== '');
  const [addresses, hosts] = [names.filter((one) => isIP(one) !== 0), names.filter((one) => isIP(one) === 0)];
  return [...addresses, ...hosts].join(', ') || 'no name at all';
}

function iso(ms: number): string {
  return new Date(ms).toISOString().replace('.000Z', 'Z');
}
