/**
 * Builds the request that renews a certificate with the same common name, organizations, DNS names, IP addresses and
 * usages.
 */
import type { X509Certificate } from 'node:crypto';
import type { CertificateRequest, CertificateUsage } from '../certificate-authority.ts';

const usages: Readonly<Record<string, CertificateUsage>> = {
  '1.3.6.1.5.5.7.3.1': 'server',
  '1.3.6.1.5.5.7.3.2': 'client',
};

export function requestLike(certificate: X509Certificate): CertificateRequest {
  const { CN = '', O = [] } = certificate.toLegacyObject().subject as { CN?: string; O?: string | string[] };
  const names = (certificate.subjectAltName ?? '').split(', ');
  const of = (prefix: string) => names.filter((one) => one.startsWith(prefix)).map((one) => one.slice(prefix.length));
  return {
    commonName: CN,
    organizations: [O].flat(),
    dnsNames: of('DNS:'),
    ips: of('IP Address:'),
    usages: (certificate.keyUsage ?? []).flatMap((oid) => usages[oid] ?? []),
  };
}
