/** @deprecated A released import path. Use src/server/certificates/certificate-api.ts. */
import { identities } from '../../apiserver/types.ts';
import { type WithOptional, withDefaults } from '../../lib/with-defaults.ts';
import { CertificateApi, type CertificateApiOptions, type Question } from './certificate-api.ts';
import { masterPrefix } from './expected-members.ts';
import type { CurrentMembers } from './renewed-identity.ts';

export * from './certificate-api.ts';

export type OfficeOptions = WithOptional<CertificateApiOptions, 'members'>;

/**
 * Without `members`, the current members are those that `expected` lists. A node's renewed certificate then loses the
 * API's names and address only as far as they are those of the default network.
 */
export class CertificateOffice extends CertificateApi {
  constructor(options: OfficeOptions) {
    let names: readonly string[] = [];
    const members: CurrentMembers = {
      network: { serviceCidr: '10.96.0.0/16', clusterDomain: 'cluster.local' },
      hasMaster: (name) => names.includes(masterPrefix + name),
      hasNode: (name) => names.includes(identities.nodeUserPrefix + name),
    };
    super(withDefaults(options, { members }));
    if (options.members) return;
    this.answer = async (question: Question) => {
      if (/\/(renew|authority-key)$/.test(question.path)) names = await options.expected();
      return super.answer(question);
    };
  }
}
