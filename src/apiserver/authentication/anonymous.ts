/**
 * Implements `anonymous: "health"`: callers without credentials may use only the health checks and the join routes,
 * regardless of what RBAC grants them.
 */
import type { Authorizer } from '../types.ts';

/**
 * With `rbac`, anonymous callers may do what roles grant them. With `health`, they may use only the health checks and
 * the join routes.
 */
export type AnonymousAccess = 'rbac' | 'health';

export const anonymousName = 'system:anonymous';

/**
 * The paths that need no credentials. Load balancers check health without credentials, and a joining host sends its
 * token in the request body.
 */
const openPaths = /^\/(livez|readyz|healthz|trimast\/join)(\/|$)/;

export function isOpenToAnonymous(path: string): boolean {
  return openPaths.test(path);
}

/**
 * Denies anonymous callers everything except `openPaths`. It protects endpoints that consult only the authorizer, such
 * as the registry and the dashboard.
 */
export const denyAnonymous: Authorizer = {
  authorize: ({ user, resource, path }) =>
    user.name === anonymousName && (resource !== undefined || !isOpenToAnonymous(path))
      ? { allowed: false, reason: 'anonymous access is turned off', final: true }
      : { allowed: false, reason: '' },
};
