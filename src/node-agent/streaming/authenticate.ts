/** Who may use the agent's HTTPS server: the masters, and whoever has a token and the right to what it asks for. */
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import { ApiError } from '../../api/status.ts';
import type { Caller } from './callers.ts';
import { accessTo } from './node-access.ts';
import type { Route } from './routes.ts';
import type { TokenCallers } from './token-callers.ts';

const mastersOrganization = 'trimast:masters';
const allowedOrganizations: ReadonlySet<string> = new Set(['system:masters', mastersOrganization]);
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
  return (await identify(request, route, tokens)).route;
}

/** As {@link authenticate}, and says who calls. */
export async function identify(
  request: IncomingMessage,
  route: () => Route,
  tokens: TokenCallers | undefined,
): Promise<{ readonly route: Route; readonly caller: Caller }> {
  const { socket, method } = request;
  if (socket instanceof TLSSocket && socket.authorized) {
    // The types know one value per field; Node.js gives a list when a certificate has several.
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
  throw new ApiError('Forbidden', `user "${name}" may not use the node's API: only masters may`);
}
