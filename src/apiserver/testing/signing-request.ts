/** A CertificateSigningRequest with a real PKCS #10 request in it. */
import { webcrypto } from 'node:crypto';
import type { KubernetesObject } from '../../api/types.ts';
import { x509 } from '../../pki/x509-library.ts';

export const signingRequests = { group: 'certificates.k8s.io', version: 'v1', resource: 'certificatesigningrequests' };

/** `subject` is a distinguished name, such as `CN=alice, O=developers`. */
export async function signingRequest(signer: string, subject: string, dnsName?: string): Promise<KubernetesObject> {
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
  const request = await x509.Pkcs10CertificateRequestGenerator.create({
    name: subject,
    keys: await webcrypto.subtle.generateKey(algorithm, false, ['sign', 'verify']),
    signingAlgorithm: algorithm,
    extensions: dnsName ? [new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: dnsName }])] : [],
  });
  return {
    apiVersion: 'certificates.k8s.io/v1',
    kind: 'CertificateSigningRequest',
    metadata: { generateName: 'csr-' },
    spec: { signerName: `kubernetes.io/${signer}`, usages: ['client auth'], request: btoa(request.toString('pem')) },
  };
}
