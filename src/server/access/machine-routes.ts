/** The access rule of each route under `/trimast/`. A route that is not listed returns 404. */
import type { IncomingMessage } from 'node:http';
import type { TLSSocket } from 'node:tls';
import { ApiError } from '../../api/status.ts';
import type { EndCall, Gate } from '../../apiserver/gate/index.ts';
import type { AccessRule } from '../../apiserver/gate/rules.ts';
import { userOf } from './grpc-entrance.ts';

/** Keyed by `METHOD PATH`. A trailing `*` matches any suffix. */
export const machineRoutes: Readonly<Record<string, AccessRule>> = {
  'GET /trimast/join': 'public',
  'POST /trimast/join/reach': 'join-token',
  'POST /trimast/join/worker': 'join-token',
  'POST /trimast/join/master': 'join-token',
  'POST /trimast/leave': 'self',
  'GET /trimast/tokens': 'administrator',
  'POST /trimast/tokens': 'administrator',
  'POST /trimast/tokens/preshared': 'administrator',
  'DELETE /trimast/tokens/*': 'administrator',
  'GET /trimast/users': 'administrator',
  'POST /trimast/users': 'administrator',
  'DELETE /trimast/users/*': 'administrator',
  'DELETE /trimast/nodes/*': 'administrator',
  'GET /trimast/settings': 'administrator',
  'POST /trimast/settings': 'administrator',
  'GET /trimast/settings/local': 'master',
  'POST /trimast/settings/check': 'master',
  'GET /trimast/certificates': 'administrator',
  'POST /trimast/certificates/report': 'self',
  'POST /trimast/certificates/renew': 'self',
  'POST /trimast/certificates/renew-all': 'administrator',
  'POST /trimast/certificates/authority': 'administrator',
  'POST /trimast/certificates/authority-key': 'master',
  'GET /trimast/logs/removed': 'rbac',
  'GET /trimast/logs/removed/*': 'rbac',
};

/**
 * Returns the access rule of a route.
 * @throws ApiError NotFound if the route is not listed
 */
export function machineRule(method: string | undefined, path: string): AccessRule {
  const route = `${method} ${path}`;
  const [, rule] =
    Object.entries(machineRoutes).find(([pattern]) =>
      pattern.endsWith('*') ? route.startsWith(pattern.slice(0, -1)) : route === pattern,
    ) ?? [];
  if (rule === undefined) throw new ApiError('NotFound', `this master does not serve ${route}`);
  return rule;
}

/**
 * Applies the gate to these routes on the gRPC port, where requests do not pass through the API server.
 * @throws ApiError
 */
export function enterMachineRoute(
  gate: Gate,
  { method = '', url: path = '', socket, headers }: IncomingMessage,
): EndCall {
  const user = userOf(socket as TLSSocket);
  if (!user)
    throw new ApiError('Unauthorized', 'a trusted client certificate with exactly one common name is required');
  const info = { kind: 'other', verb: method.toLowerCase(), path } as const;
  const call = { user, info, source: socket.remoteAddress, userAgent: headers['user-agent'] };
  return gate.enter(call, machineRule(method, path), socket);
}
