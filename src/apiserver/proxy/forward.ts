/**
 * Forwards one HTTP exchange or upgraded connection to another HTTP/1.1 server, over a connection that the caller has
 * opened. The client's identity headers, dashboard cookies and hop-by-hop headers (RFC 9110, 7.6.1) are not forwarded.
 */

import type { IncomingHttpHeaders, IncomingMessage, RequestOptions, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { request as httpRequest, STATUS_CODES } from '../../lib/http/node-http.ts';
import { joinDuplexes } from '../../lib/net/join-duplexes.ts';
import type { HttpRequest, HttpResponse } from '../streaming-types.ts';
import { confinedHeaders, withoutDashboardCookies } from './confine.ts';
import { unreachable } from './pod-dialer.ts';

const hopByHop = new Set([
  'connection',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'http2-settings',
]);
/** Identity headers are not forwarded, because this server has already authenticated the caller. */
const credentials = /^(authorization|impersonate-.*|x-remote-.*)$/;

export interface Upstream {
  /** An established connection that speaks HTTP/1.1. */
  readonly socket: Duplex;
  /** The value of the `Host` header. */
  readonly host: string;
  /** The path and query. */
  readonly path: string;
  /** Added to the client's headers, replacing those with the same name. */
  readonly headers?: Readonly<Record<string, string | string[]>> | undefined;
}

/** Transforms the upstream response before it is sent to the client. */
export type AdaptAnswer = (answer: IncomingMessage) => {
  readonly headers: IncomingHttpHeaders;
  /** If absent, the body is forwarded unchanged. */
  readonly body?: NodeJS.ReadableStream | undefined;
};

/**
 * Resolves when the exchange has ended.
 *
 * @throws ApiError ServiceUnavailable, before any part of the response is written
 */
export async function forwardRequest(
  request: HttpRequest,
  response: HttpResponse,
  upstream: Upstream,
  signal: AbortSignal,
  adapt?: AdaptAnswer,
): Promise<void> {
  const out = response as ServerResponse;
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    const outgoing = httpRequest({ ...optionsOf(request, upstream), signal });
    outgoing.on('error', (error) => reject(unreachable(error.message, error)));
    outgoing.on('response', resolve);
    if (hasBody(request)) (request as IncomingMessage).pipe(outgoing);
    else outgoing.end();
  });
  // Removes the default Content-Security-Policy for browsers, because `confinedHeaders` decides the policy of proxied
  // responses.
  out.removeHeader?.('content-security-policy');
  const { headers, body } = adapt?.(answer) ?? { headers: answer.headers };
  for (const [name, value] of Object.entries(confinedHeaders(request, headers))) {
    if (value !== undefined && !hopByHop.has(name)) out.setHeader(name, value);
  }
  out.writeHead(answer.statusCode ?? 502);
  out.flushHeaders?.();
  try {
    await pipeline(body ?? answer, out, { signal });
  } catch {
    // One side disconnected mid-response. Closing the connection tells the other.
    out.destroy();
  } finally {
    upstream.socket.destroy();
  }
}

/** Forwards a request with `Upgrade:`. A response other than 101 is passed on to the client. */
export async function forwardUpgrade(
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  upstream: Upstream,
): Promise<void> {
  const options = optionsOf(request, upstream);
  const outgoing = httpRequest({
    ...options,
    headers: { ...options.headers, connection: 'Upgrade', upgrade: request.headers.upgrade ?? '' },
  });
  const reached = await new Promise<{ answer: IncomingMessage; upgraded?: Duplex; rest?: Buffer }>(
    (resolve, reject) => {
      outgoing.on('error', (error) => reject(unreachable(error.message, error)));
      outgoing.on('upgrade', (answer, upgraded, rest) => resolve({ answer, upgraded, rest }));
      outgoing.on('response', (answer) => resolve({ answer }));
      socket.once('close', () => outgoing.destroy());
      outgoing.end();
    },
  );
  const { answer, upgraded, rest } = reached;
  if (!upgraded) {
    socket.write(headOf(request, answer, 'close'));
    await pipeline(answer, socket).catch(() => socket.destroy());
    return;
  }
  socket.write(headOf(request, answer, 'Upgrade'));
  if (rest && rest.length > 0) upgraded.unshift(rest);
  if (head.length > 0) socket.unshift(head);
  await joinDuplexes(socket, upgraded);
}

function optionsOf(request: HttpRequest, { socket, host, path, headers }: Upstream): RequestOptions {
  const kept: Record<string, string | string[]> = {};
  for (const [name, value] of Object.entries(request.headers)) {
    if (value === undefined || name.startsWith(':') || hopByHop.has(name) || credentials.test(name)) continue;
    if (name !== 'cookie') kept[name] = value;
  }
  const cookie = withoutDashboardCookies(request.headers.cookie ?? '');
  if (cookie !== '') kept.cookie = cookie;
  return {
    method: request.method ?? 'GET',
    path,
    headers: { ...kept, ...headers, host },
    setHost: false,
    createConnection: () => socket as never,
  };
}

function hasBody(request: HttpRequest): boolean {
  const { headers, method } = request;
  if (headers['transfer-encoding'] !== undefined) return true;
  if (headers['content-length'] !== undefined) return headers['content-length'] !== '0';
  // HTTP/2 can send a body without either header.
  return request.httpVersionMajor === 2 && method !== 'GET' && method !== 'HEAD';
}

function headOf(request: HttpRequest, answer: IncomingMessage, connection: string): string {
  const lines = Object.entries(confinedHeaders(request, answer.headers))
    .filter(([name]) => !hopByHop.has(name) || name === 'upgrade')
    .flatMap(([name, value]) => [value ?? []].flat().map((one) => `${name}: ${one}\r\n`));
  const code = answer.statusCode ?? 502;
  return `HTTP/1.1 ${code} ${answer.statusMessage || STATUS_CODES[code] || ''}\r\nConnection: ${connection}\r\n${lines.join('')}\r\n`;
}
