/**
 * Cross-signs a new CA with the old one. Masters append this certificate to their chain, so that clients that trust
 * only the old CA, such as running pods and copied kubeconfigs, still trust the masters.
 */

import { authorityKeyIdentifier, type CertificateAuthority, pemOf, serialNumber } from './certificate-authority.ts';
import { x509 } from './x509-library.ts';

/** Returns the certificate as PEM. Append it to the new CA's key file, where `loadCa` finds it. */
export async function crossSign(old: CertificateAuthority, next: CertificateAuthority): Promise<string> {
  const { certificate } = next;
  const earliest = (a: Date, b: Date) => (a < b ? a : b);
  const signed = await x509.X509CertificateGenerator.create({
    serialNumber: serialNumber(),
    subject: certificate.subjectName,
    issuer: old.certificate.subjectName,
    notBefore: certificate.notBefore,
    notAfter: earliest(certificate.notAfter, old.certificate.notAfter),
    signingAlgorithm: old.signingAlgorithm,
    publicKey: certificate.publicKey,
    signingKey: old.signingKey,
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await authorityKeyIdentifier(old),
      certificate.getExtension(x509.SubjectKeyIdentifierExtension) ??
        (await x509.SubjectKeyIdentifierExtension.create(certificate.publicKey)),
    ],
  });
  return pemOf(signed);
}
