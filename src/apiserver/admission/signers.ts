/** Acting for a signer needs a verb on the virtual resource `signers`: `approve`, `sign` or `attest`. */
import type { ClusterTrustBundle, PodCertificateRequest } from '../../api/generated/types/certificates-v1.ts';
import { fieldForbidden, invalid } from '../../api/meta/field-error.ts';
import { forbidden } from '../errors.ts';
import type { Authorizer, UserInfo } from '../types.ts';
import { same } from './node-rules/rule.ts';
import { concerns, isAbout, objectOf } from './scope.ts';
import type { AdmissionPlugin } from './types.ts';

const group = 'certificates.k8s.io';
const signers = { group, version: '*', resource: 'signers' };

/** Whether the user may use the verb on the signer. The RBAC rule may name the signer itself or `DOMAIN/*`. */
export async function mayUseSigner(
  authorizer: Authorizer,
  user: UserInfo,
  verb: 'approve' | 'sign' | 'attest',
  signerName: string,
): Promise<boolean> {
  for (const name of [signerName, `${signerName.split('/')[0]}/*`]) {
    if ((await authorizer.authorize({ user, verb, resource: signers, name, path: '' })).allowed) return true;
  }
  return false;
}

export function trustBundleAttest(authorizer: Authorizer): AdmissionPlugin {
  return {
    name: 'ClusterTrustBundleAttest',
    ...concerns({ group, resource: 'clustertrustbundles' }, 'CREATE', 'UPDATE'),
    async validate(request) {
      const bundle = objectOf<ClusterTrustBundle>(request);
      const old = request.oldObject as ClusterTrustBundle | undefined;
      const signerName = bundle.spec?.signerName;
      if (!signerName || (old && same(attestedPart(bundle), attestedPart(old)))) return;
      if (await mayUseSigner(authorizer, request.user, 'attest', signerName)) return;
      throw forbidden(request.definition, request.name, `user not permitted to attest for signerName "${signerName}"`);
    },
  };
}

/**
 * Returns the part of a bundle that only a user with `attest` may change. It includes labels, because pods select
 * bundles by label, and excludes the fields that the garbage collector changes.
 */
function attestedPart({ metadata, spec }: ClusterTrustBundle): object {
  return { spec, labels: metadata?.labels, annotations: metadata?.annotations };
}

export function podCertificateSigning(authorizer: Authorizer): AdmissionPlugin {
  return {
    name: 'PodCertificateSigning',
    handles: (scope) => isAbout(scope, { group, resource: 'podcertificaterequests' }) && scope.subresource === 'status',
    async validate(request) {
      const { user, definition, name } = request;
      const old = request.oldObject as unknown as PodCertificateRequest;
      if (same(objectOf<PodCertificateRequest>(request).status, old.status)) return;
      const { signerName } = old.spec;
      if (await mayUseSigner(authorizer, user, 'sign', signerName)) return;
      const why = `User "${user.name}" is not permitted to "sign" for signer "${signerName}"`;
      throw invalid(definition, name, [fieldForbidden('spec.signerName', why)]);
    },
  };
}
