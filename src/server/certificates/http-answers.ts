/** Serves {@link CertificateApi} over HTTP: on the API port, and on the gRPC port, the only one that agents know. */

import type { IncomingMessage, Server } from 'node:http';
import type { TLSSocket } from 'node:tls';
import { ApiError } from '../../api/status.ts';
import type { EndCall } from '../../apiserver/gate/index.ts';
import type { Exchange } from '../../apiserver/http/exchange.ts';
import { createServer } from '../../lib/http/node-http.ts';
import type { CertificateApi } from './certificate-api.ts';

const maxBodyBytes = 256 * 1024;
const requestTimeoutMs = 10_000;

/**
 * Handles a request on the API port. The API server has authenticated the caller, possibly by token.
 * @throws ApiError
 */
export async function answerExchange(office: CertificateApi, exchange: Exchange): Promise<void> {
  const { request, url, context } = exchange;
  const session = (request as { stream?: { session?: { socket: TLSSocket } } }).stream?.session;
  const socket = session?.socket ?? (request.socket as TLSSocket);
  const body = await readJson(request as unknown as IncomingMessage);
  const answer = await office.answer({
    method: request.method ?? '',
    path: url.pathname,
    body,
    certificate: socket.authorized ? socket.getPeerX509Certificate() : undefined,
    groups: context.user.groups,
  });
  // The response may contain keys, so it must not reach the audit log.
  exchange.audit = undefined;
  await exchange.sendJson(200, answer);
}

/**
 * Creates a server for connections with a verified client certificate. It does not listen: the caller passes
 * connections with `emit('connection')`.
 */
export function createCertificateServer(office: CertificateApi, enter?: (request: IncomingMessage) => EndCall): Server {
  const server = createServer({ requestTimeout: requestTimeoutMs }, (request, response) => {
    let end: EndCall | undefined;
    const send = (code: number, answer: object) => {
      end?.(code);
      const text = JSON.stringify(answer);
      response.writeHead(code, { 'content-type': 'application/json', connection: 'close' }).end(text);
    };
    const certificate = (request.socket as TLSSocket).getPeerX509Certificate();
    const { O = [] } = (certificate?.toLegacyObject().subject ?? {}) as { O?: string | string[] };
    const about = { method: request.method ?? '', path: request.url ?? '', certificate, groups: [O].flat() };
    const respond = async () => {
      end = enter?.(request);
      return office.answer({ ...about, body: await readJson(request) });
    };
    respond().then(
      (answer) => send(200, answer),
      (error: Error) => {
        const known = error instanceof ApiError ? error : new ApiError('InternalError', error.message);
        send(known.code, known.toStatus());
      },
    );
  });
  return server;
}

export async function readJson(request: IncomingMessage): Promise<unknown> {
  const pieces: Buffer[] = [];
  let bytes = 0;
  for await (const piece of request as AsyncIterable<Buffer>) {
    bytes += piece.length;
    if (bytes > maxBodyBytes)
      throw new ApiError('RequestEntityTooLarge', `the request body is larger than ${maxBodyBytes} bytes`);
    pieces.push(piece);
  }
  if (bytes === 0) return {};
  try {
    const value: unknown = JSON.parse(Buffer.concat(pieces).toString('utf8'));
    if (value !== null && typeof value === 'object') return value;
  } catch {
    // Invalid JSON is reported below.
  }
  throw new ApiError('BadRequest', 'the request body is not a JSON object');
}
