/**
 * Combines the authorizers. The first one that allows or explicitly denies a request decides. The default is to deny.
 */
import type { ObjectStore } from '../../store/types.ts';
import { type Attributes, type Authorizer, type Decision, identities } from '../types.ts';
import { nodeAuthorizer } from './node-authorizer.ts';
import { RbacPolicy } from './rbac/policy.ts';
import { rbacAuthorizer, type SyncAuthorizer } from './rbac/rbac-authorizer.ts';

export function unionAuthorizer(authorizers: readonly Authorizer[]): Authorizer {
  return {
    async authorize(attributes: Attributes): Promise<Decision> {
      const reasons: string[] = [];
      for (const authorizer of authorizers) {
        const decision = await authorizer.authorize(attributes);
        if (decision.allowed) return decision;
        if (decision.reason !== '') reasons.push(decision.reason);
        if (decision.final) break;
      }
      return { allowed: false, reason: reasons.join(', ') };
    },
  };
}

/** Members of `system:masters` may do everything. */
export const mastersAuthorizer: Authorizer = {
  authorize: ({ user }) =>
    user.groups.includes(identities.mastersGroup) ? { allowed: true } : { allowed: false, reason: '' },
};

export interface Authorization {
  readonly authorizer: Authorizer;
  readonly rbac: SyncAuthorizer;
  readonly policy: RbacPolicy;
}

/**
 * Additional authorizers that run before and after the node and RBAC authorizers. Members of `system:masters` are
 * allowed before any of them runs.
 */
export interface OtherAuthorizers {
  readonly first: readonly Authorizer[];
  readonly last: readonly Authorizer[];
}

export function createAuthorization(
  store: ObjectStore,
  others: OtherAuthorizers = { first: [], last: [] },
): Authorization {
  const policy = new RbacPolicy(store);
  const rbac = rbacAuthorizer(policy);
  return {
    authorizer: unionAuthorizer([mastersAuthorizer, ...others.first, nodeAuthorizer(store), rbac, ...others.last]),
    rbac,
    policy,
  };
}
