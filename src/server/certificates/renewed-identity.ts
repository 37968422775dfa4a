/**
 * Decides the identity in a renewed certificate from the cluster's state, not only from the presented certificate.
 * Pure.
 */
import { ApiError } from '../../api/status.ts';
import { identities } from '../../apiserver/types.ts';
import type { CertificateRequest } from '../../pki/certificate-authority.ts';
import type { MemberKind } from './certificate-registry.ts';
import { masterPrefix } from './expected-members.ts';
import { type ApiNetwork, isServiceName, isSharedApiAddress } from './reserved-names.ts';

export interface CurrentMembers {
  readonly network: ApiNetwork;
  hasMaster(name: string): boolean;
  hasNode(name: string): boolean;
}

const balancerPrefix = 'trimast:lb:';

/**
 * `present` is the identity in the caller's certificate.
 * @throws ApiError Forbidden unless the caller is a current member
 */
export function renewedIdentity(
  present: CertificateRequest,
  kind: MemberKind,
  members: CurrentMembers,
): CertificateRequest {
  const { commonName, dnsNames = [], ips = [] } = present;
  if (kind === 'master') {
    requireCurrentMaster(commonName, members);
    return present;
  }
  if (kind === 'node' && commonName.startsWith(identities.nodeUserPrefix)) {
    const name = commonName.slice(identities.nodeUserPrefix.length);
    if (!members.hasNode(name))
      throw new ApiError(
        'Forbidden',
        `there is no Node "${name}": a node can renew its certificate only after it has registered`,
      );
    return {
      ...present,
      organizations: [identities.nodesGroup],
      // Removes the API's own names, which released versions signed for any node that requested them.
      dnsNames: dnsNames.filter((one) => !isServiceName(one, members.network)),
      ips: ips.filter((one) => !isSharedApiAddress(one, members.network)),
    };
  }
  if (kind === 'load-balancer' && commonName.startsWith(balancerPrefix))
    return { ...present, organizations: [identities.loadBalancersGroup] };
  throw new ApiError(
    'Forbidden',
    `"${commonName}" is a user, and only masters, nodes and load balancers can renew their certificates: ask an administrator for a new certificate`,
  );
}

/** @throws ApiError Forbidden unless `commonName` is that of a current master */
export function requireCurrentMaster(commonName: string, members: Pick<CurrentMembers, 'hasMaster'>): void {
  if (commonName.startsWith(masterPrefix) && members.hasMaster(commonName.slice(masterPrefix.length))) return;
  throw new ApiError('Forbidden', `"${commonName}" is not a master of this cluster: see "trimast member list"`);
}
