/**
 * Kubernetes' CertificateApproval, CertificateSigning and CertificateSubjectRestriction plugins: they restrict which
 * users may approve and sign for a signer, and which subjects a request may name.
 */

import type { CertificateSigningRequest } from '../../api/generated/types/certificates-v1.ts';
import { forbidden } from '../errors.ts';
import { type Authorizer, identities } from '../types.ts';
import { requestedSubject } from './requested-subject.ts';
import { concerns, isAbout, objectOf } from './scope.ts';
import { mayUseSigner } from './signers.ts';
import type { AdmissionPlugin, AdmissionRequest } from './types.ts';

const requests = { group: 'certificates.k8s.io', resource: 'certificatesigningrequests' };
const clientSigner = 'kubernetes.io/kube-apiserver-client';
/** The signers that use the cluster CA. */
const clusterSigners = new Set([clientSigner, `${clientSigner}-kubelet`, 'kubernetes.io/kubelet-serving']);
/** Matches the DNS names by which pods reach the API server. */
const apiName = /^(kubernetes|\*)\.default(\.svc(\.|$)|$)/i;

export function certificateApproval(authorizer: Authorizer): AdmissionPlugin {
  return {
    name: 'CertificateApproval',
    handles: (scope) => isAbout(scope, requests) && scope.operation === 'UPDATE' && scope.subresource === 'approval',
    validate: (request) => checkSigner(authorizer, request, 'approve'),
  };
}

export function certificateSigning(authorizer: Authorizer): AdmissionPlugin {
  return {
    name: 'CertificateSigning',
    handles: (scope) => isAbout(scope, requests) && scope.operation === 'UPDATE' && scope.subresource === 'status',
    validate(request) {
      const [now, before] = [statusOf(request.object), statusOf(request.oldObject)];
      const same = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);
      if (same(now?.certificate, before?.certificate) && same(now?.conditions ?? [], before?.conditions ?? [])) return;
      return checkSigner(authorizer, request, 'sign');
    },
  };
}

export const certificateSubjectRestriction: AdmissionPlugin = {
  name: 'CertificateSubjectRestriction',
  ...concerns(requests, 'CREATE'),
  async validate(request) {
    const { spec } = objectOf<CertificateSigningRequest>(request);
    const { signerName } = spec;
    if (!clusterSigners.has(signerName)) return;
    const refuse = (what: string) =>
      forbidden(request.definition, request.name, `use of ${signerName} signer with ${what} is not allowed`);
    const { commonNames, organizations, dnsNames } = await requestedSubject(request);
    if (signerName === clientSigner && organizations.includes(identities.mastersGroup))
      throw refuse(`${identities.mastersGroup} group`);
    // A certificate with a `trimast:` name or group gives access to Raft, the etcd API or the agents without RBAC, so
    // an approver must not be able to issue one.
    const group = organizations.find(isTrimastName);
    if (group !== undefined) throw refuse(`${group} group`);
    const name = commonNames.find(isTrimastName) ?? dnsNames.find((one) => apiName.test(one));
    if (name !== undefined) throw refuse(`the name ${name}`);
  },
};

function isTrimastName(name: string): boolean {
  return name.startsWith('trimast:');
}

function statusOf(object: AdmissionRequest['object']) {
  return (object as CertificateSigningRequest | undefined)?.status;
}

async function checkSigner(authorizer: Authorizer, request: AdmissionRequest, verb: 'approve' | 'sign'): Promise<void> {
  // Uses the stored signer name, so that a client cannot gain access by changing it in this request.
  const { signerName } = (request.oldObject as unknown as CertificateSigningRequest).spec;
  if (await mayUseSigner(authorizer, request.user, verb, signerName)) return;
  const why = `user not permitted to ${verb} requests with signerName ${JSON.stringify(signerName)}`;
  throw forbidden(request.definition, request.name, why);
}
