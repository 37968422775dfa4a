/** Who may use the agent's HTTPS server: the masters, and whoever has a token and the right to what it asks for. */
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import { ApiError } from '../../api/status.ts';
import { accessTo } from './node-access.ts';
import type { Route } from './routes.ts';
import type { TokenCallers } from './token-callers.ts';

const allowedOrganizations: ReadonlySet<string> = new Set(['system:masters', 'trimast:masters']);
/** They may fetch images and moving volumes from each other and say who answers for addresses, and nothing else. */
const nodesOrganization = 'system:nodes';

/**
 * `route` is read only for a caller who is known. Without `tokens` none is accepted.
 *
 * @throws ApiError `Unauthorized` for nobody known, `Forbidden` for somebody without the right
 */
export async function authenticate(
  request: IncomingMessage,
  route: () => Route,
  tokens: TokenCallers | undefined,
): Promise<Route> {
  const { socket, headers, method } = request;
  if (socket instanceof TLSSocket && socket.authorized) {
    return checkCertificate(socket, route);
  }
  const token = /^bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1];
  if (!tokens || token === undefined) throw new ApiError('Unauthorized', 'Unauthorized');
  const user = await tokens.identify(token);
  const wanted = route();
  await tokens.authorize(user, accessTo(wanted, method));
  return wanted;
}

function checkCertificate(socket: TLSSocket, route: () => Route): Route {
  // The types know one value per field; Node.js gives a list when a certificate has several.
  const subject = socket.getPeerCertificate().subject as { CN?: string; O?: string | string[] };
  const organizations = subject.O === undefined ? [] : [subject.O].flat();
  if (organizations.some((organization) => allowedOrganizations.has(organization))) return route();
  if (organizations.includes(nodesOrganization)) {
    const wanted = route();
    if (wanted.kind === 'content' || wanted.kind === 'addresses' || wanted.kind === 'volumeImage') return wanted;
  }
  throw new ApiError('Forbidden', `user "${subject.CN ?? ''}" may not use the node's API: only masters may`);
}
