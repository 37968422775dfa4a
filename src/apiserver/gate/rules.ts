/** Access rules for routes that are not API resources. Every such route declares one. Pure. */
import { ApiError } from '../../api/status.ts';
import { identities, type UserInfo } from '../types.ts';

export type AccessRule =
  /** Any client that can reach the port. */
  | 'public'
  /** The handler checks a join token in the body. */
  | 'join-token'
  /** The handler authorizes each object. */
  | 'rbac'
  /**
   * The gate admits only nodes, load balancers, masters and administrators. The handler checks that the caller is the
   * member in question, or an administrator.
   */
  | 'self'
  | 'node'
  | 'master'
  | 'administrator'
  | 'etcd-client';

const administrators = [identities.mastersGroup, identities.peersOrganization];

const requirements: Readonly<Record<AccessRule, { readonly who: string; readonly groups: string[] } | undefined>> = {
  public: undefined,
  'join-token': undefined,
  rbac: undefined,
  self: { who: 'a member', groups: [identities.nodesGroup, identities.loadBalancersGroup, ...administrators] },
  node: { who: 'a node', groups: [identities.nodesGroup] },
  master: { who: 'a master of this cluster', groups: [identities.peersOrganization] },
  administrator: { who: 'an administrator', groups: administrators },
  'etcd-client': { who: 'an etcd client', groups: ['trimast:etcd-clients', ...administrators] },
};

/**
 * Checks that the user satisfies the route's access rule. A route without a rule rejects every caller.
 *
 * @throws ApiError Forbidden
 */
export function requireRule(user: UserInfo, rule: AccessRule | undefined, route: string): void {
  if (rule === undefined) throw new ApiError('Forbidden', `${route} has no access rule, so all requests are denied`);
  const needed = requirements[rule];
  if (!needed || needed.groups.some((group) => user.groups.includes(group))) return;
  throw new ApiError('Forbidden', `"${user.name}" is not ${needed.who}: it is not in the group ${needed.groups[0]}`);
}
