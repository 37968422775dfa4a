/** Explains why a request to a master failed, in words that point to the cause. */
import { X509Certificate } from 'node:crypto';
import { CertificateRefusal } from '../../lib/tls/explain-connection.ts';
import type { Identity } from './reached-cluster.ts';

const meanings: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'its host refuses the connection: it is not started',
  EHOSTUNREACH: 'its host is unreachable',
  ENETUNREACH: 'there is no route to its machine',
  ENOTFOUND: 'its host name does not resolve',
  ECONNRESET: 'it closed the connection, as a load balancer does while no master works',
  CERT_HAS_EXPIRED: 'its certificate has expired',
  CERT_NOT_YET_VALID: 'its certificate is not valid yet: compare the clocks',
  ERR_TLS_CERT_ALTNAME_INVALID: 'its certificate does not name this address',
};
/** OpenSSL's codes for a certificate that does not chain to a trusted CA. */
const foreignCodes = new Set([
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'CERT_SIGNATURE_FAILURE',
]);

export function explainFailure(error: unknown, { cert }: Pick<Identity, 'cert'> = {}): string {
  let last = 'it does not answer';
  for (let current = error; current instanceof Error; current = current.cause) {
    const { code, reason, message } = current as Error & { code?: unknown; reason?: unknown };
    if (current instanceof CertificateRefusal) return message;
    if (reason === 'Unauthorized') return `it rejects our credentials: ${explainRefusal(cert)}`;
    if (reason === 'Timeout') return /no answer within .*/.exec(message)?.[0] ?? message;
    if (foreignCodes.has(String(code)))
      return 'its certificate is signed by another CA, so it belongs to a different cluster, or the CA was replaced';
    const meaning = meanings[String(code)];
    if (meaning !== undefined) return meaning;
    last = message;
  }
  return last;
}

/**
 * Whether the master rejected the client's credentials or permissions, or the client's CA does not match the master's
 * certificate.
 */
export function isRefusal(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { reason, code, cause } = error as Error & { reason?: unknown; code?: unknown };
  return reason === 'Unauthorized' || reason === 'Forbidden' || foreignCodes.has(String(code)) || isRefusal(cause);
}

function explainRefusal(cert: string | undefined): string {
  if (cert === undefined) return 'the token is invalid or has expired';
  const { validTo } = new X509Certificate(cert);
  return Date.parse(validTo) < Date.now()
    ? `our certificate expired on ${validTo}`
    : 'our certificate was revoked, is from a replaced CA, or belongs to another cluster';
}
