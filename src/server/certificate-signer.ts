/**
 * Signs CertificateSigningRequests with the cluster's CA. The CA files and the signing code are loaded on first use,
 * because that code would add considerably to a master's memory.
 */
import type { Authorizer } from '../apiserver/types.ts';
import type { CertificateSigner } from '../controllers/certificates/controller.ts';
import { SigningAuthority, type SigningFiles } from './certificates/signing-authority.ts';

export function createCertificateSigner(files: SigningFiles, authorizer: Authorizer): CertificateSigner {
  const authority = new SigningAuthority(files);
  const requests = () => import('../pki/certificate-request.ts');
  return {
    async parse(pem) {
      const { parseCertificateRequest } = await requests();
      return parseCertificateRequest(pem);
    },
    async sign(pem, options) {
      const { signCertificateRequest } = await requests();
      return signCertificateRequest(await authority.load(), pem, options);
    },
    async mayRequest({ username = '', groups = [], uid, extra }, subresource) {
      const resource = { group: 'certificates.k8s.io', version: 'v1', resource: 'certificatesigningrequests' };
      const user = { name: username, groups, uid, extra };
      const decision = await authorizer.authorize({ user, verb: 'create', resource, subresource, path: '' });
      return decision.allowed;
    },
  };
}
