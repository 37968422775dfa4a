/** Identifies the caller from its certificate as a node or another master. */
import { status } from '@grpc/grpc-js';
import { identities, type UserInfo } from '../apiserver/types.ts';
import { DispatchError } from './dispatch-error.ts';

export interface Subject {
  readonly commonName: string;
  readonly organizations: readonly string[];
}

/**
 * Returns the node's name.
 *
 * @throws DispatchError PERMISSION_DENIED unless the caller is a node
 */
export function requireNode(subject: Subject): string {
  const { nodeUserPrefix, nodesGroup } = identities;
  const name = subject.commonName.startsWith(nodeUserPrefix) ? subject.commonName.slice(nodeUserPrefix.length) : '';
  if (name !== '' && subject.organizations.includes(nodesGroup)) return name;
  throw new DispatchError(
    status.PERMISSION_DENIED,
    `"${subject.commonName}" is not a node: a node's certificate must have the common name "${nodeUserPrefix}NAME" and the organization "${nodesGroup}"`,
  );
}

/**
 * Checks that the certificate belongs to a master of this cluster.
 *
 * @throws DispatchError PERMISSION_DENIED if it does not
 */
export function requireMaster(subject: Subject): void {
  if (subject.organizations.includes(identities.peersOrganization)) return;
  throw new DispatchError(status.PERMISSION_DENIED, `"${subject.commonName}" is not a master of this cluster`);
}

export function nodeUser(nodeName: string): UserInfo {
  return {
    name: `${identities.nodeUserPrefix}${nodeName}`,
    groups: [identities.nodesGroup, identities.authenticatedGroup],
  };
}
