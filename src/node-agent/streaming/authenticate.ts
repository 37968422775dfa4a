/**
 * Authenticates and authorizes callers of the agent's HTTPS server. A client certificate must belong to a master, an
 * administrator (`system:masters`) or another node. Callers without a valid certificate need a bearer token with the
 * right permission.
 */
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import { ApiError } from '../../api/status.ts';
import type { Caller } from './callers.ts';
import { accessTo } from './node-access.ts';
import type { Route } from './routes.ts';
import type { TokenCallers } from './token-callers.ts';

const mastersOrganization = 'trimast:masters';
const allowedOrganizations: ReadonlySet<string> = new Set(['system:masters', mastersOrganization]);
/**
 * Nodes may use only the routes for image blobs, volume transfers and address claims. Requests for registry blobs are
 * authorized separately, in `handle-registry.ts`.
 */
const nodesOrganization = 'system:nodes';

/**
 * Returns the authorized route. `route` is called only after authentication. Without `tokens`, bearer tokens are
 * rejected.
 *
 * @throws ApiError `Unauthorized` for an unknown caller, `Forbidden` for one without permission
 */
export function authenticate(
  request: IncomingMessage,
  route: () => Route,
  tokens: TokenCallers | undefined,
): Promise<Route>;
/** @deprecated Admits only the certificates of masters and administrators, and throws synchronously. */
export function authenticate(request: IncomingMessage): void;
export function authenticate(
  request: IncomingMessage,
  route?: () => Route,
  tokens?: TokenCallers,
): Promise<Route> | undefined {
  if (route) return identify(request, route, tokens).then((identified) => identified.route);
  const { socket } = request;
  if (!(socket instanceof TLSSocket) || !socket.authorized) throw new ApiError('Unauthorized', 'Unauthorized');
  const { CN = '', O = [] } = socket.getPeerCertificate().subject;
  if ([O].flat().some((organization) => allowedOrganizations.has(organization))) return undefined;
  throw new ApiError('Forbidden', `user "${CN}" may not use the node's API: only masters may`);
}

/** Like {@link authenticate}, but also returns the caller. */
export async function identify(
  request: IncomingMessage,
  route: () => Route,
  tokens: TokenCallers | undefined,
): Promise<{ readonly route: Route; readonly caller: Caller }> {
  const { socket, method } = request;
  if (socket instanceof TLSSocket && socket.authorized) {
    // The TypeScript type declares one value per subject field, but Node.js returns a list if a certificate has
    // several.
    const subject = socket.getPeerCertificate().subject as { CN?: string; O?: string | string[] };
    const [name, organizations] = [subject.CN ?? '', [subject.O ?? []].flat()];
    const caller = { name, isMaster: organizations.includes(mastersOrganization) };
    return { route: checkCertificate(name, organizations, route), caller };
  }
  const token = bearerToken(request);
  if (!tokens || token === undefined) throw new ApiError('Unauthorized', 'Unauthorized');
  const user = await tokens.identify(token);
  const wanted = route();
  await tokens.authorize(user, accessTo(wanted, method));
  return { route: wanted, caller: { name: user.username ?? '', isMaster: false } };
}

export function bearerToken({ headers }: IncomingMessage): string | undefined {
  return /^bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1];
}

function checkCertificate(name: string, organizations: readonly string[], route: () => Route): Route {
  if (organizations.some((organization) => allowedOrganizations.has(organization))) return route();
  if (organizations.includes(nodesOrganization)) {
    const wanted = route();
    if (wanted.kind === 'content' || wanted.kind === 'addresses' || wanted.kind === 'volumeImage') return wanted;
  }
  throw new ApiError(
    'Forbidden',
    `user "${name}" may not use the node's API for this request: the client certificate must belong to a master or to the group system:masters`,
  );
}
