/** Allows a request if a role bound to the caller allows it. */
import type { Attributes, Authorizer, Decision } from '../../types.ts';
import type { RbacPolicy } from './policy.ts';
import { ruleAllows } from './rules.ts';

export interface SyncAuthorizer extends Authorizer {
  authorize(attributes: Attributes): Decision;
}

export function rbacAuthorizer(policy: RbacPolicy): SyncAuthorizer {
  return {
    authorize(attributes) {
      const missing = new Set<string>();
      for (const grant of policy.grants(attributes.user, attributes.namespace)) {
        if ('missing' in grant) missing.add(grant.missing);
        else if (grant.rules.some((rule) => ruleAllows(rule, attributes))) {
          return { allowed: true, reason: `RBAC: allowed by ${grant.by()}` };
        }
      }
      if (missing.size === 0) return { allowed: false, reason: '' };
      return {
        allowed: false,
        reason: `RBAC: ${missing.size === 1 ? [...missing][0] : `[${[...missing].join(', ')}]`}`,
      };
    },
  };
}
