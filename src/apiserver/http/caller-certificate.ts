/** Caches the user of each connection's client certificate, which cannot change during the connection. */

import type { TLSSocket } from 'node:tls';
import { certificateUser, peerOf } from '../authentication/client-certificate.ts';
import type { Connection } from '../gate/open-connections.ts';
import { certificateShown } from '../metrics/caller-metrics.ts';
import type { HttpRequest } from '../streaming-types.ts';
import { identities, type UserInfo } from '../types.ts';

/** Keyed by HTTP/2 session or socket. */
const callers = new WeakMap<object, Caller>();

interface Caller {
  /** Undefined if the client presented no certificate. */
  readonly user: UserInfo | undefined;
  readonly certificateEndsMs: number;
}

/**
 * Returns the user of the request's client certificate, if there is one.
 *
 * @throws ApiError Unauthorized
 */
export function certificateOf(request: HttpRequest): UserInfo | undefined {
  const http2 = (request as { stream?: { session?: { socket: TLSSocket } } }).stream?.session;
  const owner: object | undefined = http2 ?? request.socket;
  if (!owner) return undefined;
  let caller = callers.get(owner);
  if (caller === undefined) {
    const socket = http2 ? http2.socket : (request.socket as TLSSocket);
    caller = {
      user: certificateUser(peerOf(socket)),
      certificateEndsMs: Date.parse(socket.getPeerCertificate()?.valid_to),
    };
    callers.set(owner, caller);
  }
  if (caller.user) certificateShown(caller.certificateEndsMs);
  return caller.user;
}

/**
 * Whether the connection's client certificate is a load balancer's, as on its `/readyz` checks. False until
 * `certificateOf` has seen a request on the connection. Forwarded connections carry the clients' own certificates.
 */
export function isLoadBalancer(connection: object): boolean {
  return callers.get(connection)?.user?.groups.includes(identities.loadBalancersGroup) ?? false;
}

export function isMaster(connection: object): boolean {
  return callers.get(connection)?.user?.groups.includes(identities.peersOrganization) ?? false;
}

/** Returns the HTTP/2 session or the socket that carries the request. */
export function connectionOf(request: HttpRequest): Connection | undefined {
  return (request as { stream?: { session?: Connection } }).stream?.session ?? request.socket;
}
