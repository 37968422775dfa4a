/**
 * Applies the agent's own access rules to callers of `nodes/proxy`. The master must do this, because the agent sees
 * only the master's identity.
 */
import { ApiError, isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { AgentCall } from '../../apiserver/proxy/index.ts';
import type { Authorizer } from '../../apiserver/types.ts';
import { accessTo } from '../../node-agent/streaming/node-access.ts';
import type { Route } from '../../node-agent/streaming/routes.ts';

const everything = { verb: '*', resource: { group: '*', version: '*', resource: '*' }, path: '' };

/**
 * Applies the agent's rules to a caller that is already authorized for `nodes/proxy` with the request's verb.
 * @throws ApiError Forbidden
 */
export async function authorizeAgentCall(authorizer: Authorizer, call: AgentCall): Promise<void> {
  const { user, node, method, path } = call;
  const route = await routeOf(path);
  if (!route) return;
  const access = accessTo(route, method);
  const needed = access
    ? { verb: access.verb, resource: resources.nodes, subresource: 'proxy', name: node, path: '' }
    : everything;
  // The caller is already authorized for the request's verb. Only routes that need `create`, such as exec, and routes
  // for administrators are checked again.
  if (access && access.verb !== 'create') return;
  if ((await authorizer.authorize({ user, ...needed })).allowed) return;
  const why = access
    ? 'this path requires the verb "create" on nodes/proxy'
    : 'only cluster administrators may access this path';
  throw new ApiError('Forbidden', `User "${user.name}" cannot access ${path.split('?')[0]} on node "${node}": ${why}`);
}

/**
 * Returns the agent's route for the path, or undefined if the agent has none, as for a path that only a stock kubelet
 * serves.
 */
async function routeOf(path: string): Promise<Route | undefined> {
  // Imported lazily, because it loads agent code that a master seldom needs.
  const { parseRoute } = await import('../../node-agent/streaming/routes.ts');
  try {
    return parseRoute(path);
  } catch (error) {
    if (isReason(error, 'NotFound')) return undefined;
    throw error;
  }
}
