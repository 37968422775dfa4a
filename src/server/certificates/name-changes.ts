/** How a certificate's names and addresses differ from the wanted ones. Pure. */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { requestLike } from '../../pki/renewal/request-like.ts';
import { isSameAddress } from './reserved-names.ts';

export interface NameChanges {
  readonly missing: readonly string[];
  /** The certificate's names that are retired and not wanted, spelled as in the certificate. */
  readonly surplus: readonly string[];
}

/**
 * Returns the names to add and to remove. A name that is neither wanted nor retired is kept, because an operator may
 * have issued the certificate with it.
 */
export function nameChanges(
  certificate: X509Certificate,
  wanted: readonly string[],
  retired: readonly string[],
): NameChanges {
  const { dnsNames = [], ips = [] } = requestLike(certificate);
  const has = (name: string) => (isIP(name) === 0 ? dnsNames.includes(name) : certificate.checkIP(name) !== undefined);
  const isIn = (names: readonly string[], name: string) =>
    names.some((one) => one === name || isSameAddress(one, name));
  return {
    missing: [...new Set(wanted)].filter((name) => !has(name)),
    surplus: [...dnsNames, ...ips].filter((name) => isIn(retired, name) && !isIn(wanted, name)),
  };
}
