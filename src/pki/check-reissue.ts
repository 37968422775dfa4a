/**
 * Checks that issuing a user certificate does not expose or overwrite another identity. User certificates share a
 * directory with the cluster's own keys.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import type { CertificateRequest } from './certificate-authority.ts';
import type { CertificateFiles } from './pki-directory.ts';

const dayMs = 24 * 60 * 60 * 1000;

/**
 * Returns why the existing files can be neither reused nor replaced for `request`, or undefined if they can or do not
 * exist.
 */
export function reissueProblem(
  { caFile, certFile, keyFile }: CertificateFiles,
  { commonName, organizations = [], days }: CertificateRequest,
  force: boolean,
): string | undefined {
  if (certFile === caFile) return `${certFile} is the CA: choose another name`;
  if (/(^|\/)(service-account|[^/]*\.identity)\.key$/.test(keyFile))
    return `${keyFile} is reserved for the cluster: choose another name`;
  if (!existsSync(certFile)) return undefined;
  let certificate: X509Certificate;
  try {
    certificate = new X509Certificate(readFileSync(certFile));
  } catch {
    return force ? undefined : `${certFile} is not a readable certificate: use --force to replace it`;
  }
  const { CN: owner = '', O = [] } = certificate.toLegacyObject().subject;
  if (certificate.ca || owner !== commonName)
    return `${certFile} belongs to "${owner}", not to "${commonName}": choose another name, or move that file and its key away`;
  if (force) return undefined;
  const groups = [O].flat();
  const advice = `use --force to issue a new certificate; copies of the old one stay valid until ${certificate.validTo}`;
  if (new Set(groups).symmetricDifference(new Set(organizations)).size > 0)
    return `${certFile} was issued for different groups (${groups.join(', ') || 'none'}): ${advice}`;
  if (days !== undefined && Date.parse(certificate.validTo) > Date.now() + days * dayMs)
    return `${certFile} is valid for longer than ${days} days: ${advice}`;
  return undefined;
}
