/**
 * Browsers cannot set headers on WebSockets, so Kubernetes also accepts a bearer token as a WebSocket subprotocol
 * (`k8s.io/apiserver/pkg/authentication/request/websocket`).
 */
import type { IncomingHttpHeaders } from 'node:http';
import { ApiError } from '../../api/status.ts';

const prefix = 'base64url.bearer.authorization.k8s.io.';
const protocolHeader = 'sec-websocket-protocol';

/**
 * Returns the `Authorization` header, or its equivalent from the subprotocols. The token is removed from the
 * subprotocols, so that it is never forwarded or echoed.
 *
 * @throws ApiError Unauthorized
 */
export function takeAuthorization(headers: IncomingHttpHeaders): string | undefined {
  const offered = headers[protocolHeader];
  if (!offered?.includes(prefix)) return headers.authorization;
  const protocols = offered.split(',').map((one) => one.trim());
  const tokens = protocols.filter((one) => one.startsWith(prefix));
  const others = protocols.filter((one) => !one.startsWith(prefix));
  headers[protocolHeader] = others.join(',');
  if (headers.authorization !== undefined) return headers.authorization;
  const encoded = tokens[0]!.slice(prefix.length);
  // Requires exactly one well-formed token, and at least one other subprotocol that the response can select.
  if (tokens.length > 1 || others.length === 0 || !/^[A-Za-z0-9_-]+$/.test(encoded))
    throw new ApiError('Unauthorized', 'Unauthorized');
  return `Bearer ${Buffer.from(encoded, 'base64url').toString()}`;
}
