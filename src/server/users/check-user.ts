/** Validates requests to add and revoke users. Pure. */
import { identities } from '../../apiserver/types.ts';
import { shortestLifeMs } from '../../pki/life.ts';
import type { UserRequest } from './types.ts';

const longestLifeMs = 365 * 24 * 3_600_000;
const maxNamespaces = 100;
const maxGroups = 20;
const maxRevokedNameLength = 256;
/** A common name has at most 64 characters. Forbidding colons excludes the cluster's prefixed identities. */
const userName = /^[A-Za-z0-9][A-Za-z0-9@._-]{0,63}$/;
const groupName = /^(?!system:|trimast:)[A-Za-z0-9][A-Za-z0-9@:._-]{0,63}$/;
const namespaceName = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
const ownUsers: readonly string[] = [identities.administratorUser, 'etcd-client'];

export function requestProblem({ name, role, namespaces, groups, lifeMs }: UserRequest): string | undefined {
  if (!matches(userName, name))
    return `"${name}" is not a valid user name: use at most 64 letters, digits, "@", ".", "_" and "-", starting with a letter or digit`;
  if (ownUsers.includes(name)) return `"${name}" is one of the cluster's own identities: choose another name`;
  if (!matches(/^[^/]+$/, role))
    return 'the role must be the name of a ClusterRole, such as view, edit, admin or cluster-admin';
  if (!isList(namespaces, maxNamespaces) || !isList(groups, maxGroups))
    return `a user can have at most ${maxNamespaces} namespaces and ${maxGroups} groups, each given as a list`;
  const namespace = namespaces.find((one) => !matches(namespaceName, one));
  if (namespace !== undefined) return `"${namespace}" is not a valid namespace name`;
  const group = groups.find((one) => !matches(groupName, one));
  if (group !== undefined)
    return `"${group}" cannot be a user's group: use at most 64 letters, digits, "@", ":", ".", "_" and "-", starting with a letter or digit. The prefixes system: and trimast: are reserved. For full access, use the role cluster-admin`;
  if (!(typeof lifeMs === 'number' && lifeMs >= shortestLifeMs && lifeMs <= longestLifeMs))
    return "the lifetime of a user's certificate must be at least a minute and at most a year";
  return undefined;
}

/**
 * Returns why a name cannot be revoked, or undefined if it can. The user of the masters' own kubeconfig is protected,
 * so that administrators cannot all be locked out.
 */
export function revocationProblem(name: string, caller: string): string | undefined {
  if (name === '' || name.length > maxRevokedNameLength)
    return `a user name must have 1 to ${maxRevokedNameLength} characters`;
  if (name === identities.administratorUser)
    return `${name} cannot be revoked, because every master's kubeconfig uses that identity. To invalidate copies of those kubeconfigs, run "trimast certs authority replace"`;
  if (name === caller)
    return `you cannot revoke your own user "${name}": ask another administrator, or use the kubeconfig of a master`;
  if (name.startsWith(identities.masterUserPrefix)) return `"${name}" is a master: use "trimast member remove"`;
  if (name.startsWith(identities.nodeUserPrefix)) return `"${name}" is a node: use "trimast node remove"`;
  if (name.startsWith('system:serviceaccount:'))
    return `"${name}" is a service account: delete the ServiceAccount to invalidate its tokens`;
  return undefined;
}

function matches(pattern: RegExp, value: unknown): boolean {
  return typeof value === 'string' && pattern.test(value);
}

function isList(value: unknown, maxLength: number): boolean {
  return Array.isArray(value) && value.length <= maxLength;
}
