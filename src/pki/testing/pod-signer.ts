/** A signer of PodCertificateRequests, for tests. */
import { type CertificateAuthority, pemOf, serialNumber } from '../certificate-authority.ts';
import { x509 } from '../x509-library.ts';

/**
 * Returns a PodCertificateRequest status with a one-hour certificate and the earliest `beginRefreshAt` that the API
 * allows.
 */
export async function issuedStatus(ca: CertificateAuthority, stubBase64: string, notBeforeMs: number) {
  const at = (minutes: number) => new Date(Math.floor(notBeforeMs / 1000) * 1000 + minutes * 60_000);
  const text = (minutes: number) => at(minutes).toISOString().replace('.000', '');
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: serialNumber(),
    subject: 'CN=pod',
    issuer: ca.certificate.subjectName,
    notBefore: at(0),
    notAfter: at(60),
    signingAlgorithm: ca.signingAlgorithm,
    signingKey: ca.signingKey,
    publicKey: new x509.Pkcs10CertificateRequest(Buffer.from(stubBase64, 'base64')).publicKey,
  });
  return {
    conditions: [{ type: 'Issued', status: 'True', reason: 'Signed', message: '', lastTransitionTime: text(0) }],
    certificateChain: pemOf(certificate),
    notBefore: text(0),
    beginRefreshAt: text(10),
    notAfter: text(60),
  };
}

export function deniedStatus(message: string) {
  const lastTransitionTime = '2026-01-01T00:00:00Z';
  return { conditions: [{ type: 'Denied', status: 'True', reason: 'Policy', message, lastTransitionTime }] };
}
