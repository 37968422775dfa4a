/**
 * The routes of `trimast user` and `trimast node remove`. Callers are already restricted to administrators by
 * `machine-routes.ts`.
 */
import type { IncomingMessage } from 'node:http';
import type { Exchange } from '../../apiserver/http/exchange.ts';
import { decodeSegment } from '../../apiserver/http/request-info.ts';
import { readJson } from '../certificates/http-answers.ts';
import { removeNode } from './remove-node.ts';
import { nodesPath, type UserRequest, usersPath } from './types.ts';
import { Users, type UsersOptions } from './users.ts';

export function isIdentityRoute(path: string): boolean {
  return path.startsWith(usersPath) || path.startsWith(nodesPath);
}

export function createIdentityRoutes(options: UsersOptions): (exchange: Exchange) => Promise<void> {
  const users = new Users(options);
  const answer = async ({ request, url, query, context: { user } }: Exchange): Promise<object> => {
    if (request.method === 'GET') return { users: await users.list() };
    if (request.method === 'POST') return users.add(user, (await readJson(request as IncomingMessage)) as UserRequest);
    const force = query.get('force') === 'true';
    const nameBelow = (path: string) => decodeSegment(url.pathname.slice(path.length + 1));
    if (url.pathname.startsWith(usersPath)) await users.revoke(user, nameBelow(usersPath), force);
    else await removeNode(options.clientFor(user), options.revocations, nameBelow(nodesPath), force);
    return {};
  };
  return async (exchange) => exchange.sendJson(200, await answer(exchange));
}
