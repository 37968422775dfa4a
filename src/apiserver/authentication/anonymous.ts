/**
 * `anonymous: "health"`: callers without credentials get health checks and the join routes, whatever RBAC grants them.
 */
import type { Authorizer } from '../types.ts';

/** `rbac`: anonymous callers may do what roles grant them. */
export type AnonymousAccess = 'rbac' | 'health';

export const anonymousName = 'system:anonymous';

/** Load balancers have no credentials, and a joining host authenticates with a token in the request body. */
const openPaths = /^\/(livez|readyz|healthz|trimast\/join)(\/|$)/;

export function isOpenToAnonymous(path: string): boolean {
  return openPaths.test(path);
}

/** Denies anonymous access at endpoints that consult only the authorizer, such as the registry and the dashboard. */
export const denyAnonymous: Authorizer = {
  authorize: ({ user, resource, path }) =>
    user.name === anonymousName && (resource !== undefined || !isOpenToAnonymous(path))
      ? { allowed: false, reason: 'anonymous access is turned off', final: true }
      : { allowed: false, reason: '' },
};
