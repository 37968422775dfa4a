/**
 * A plain HTTP request on a gRPC port. Over HTTP/2 it is a stream next to the calls (`http-stream.ts`); over HTTP/1.1
 * it goes through the Node.js server.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { PeerIdentity } from './call.ts';
import { maxHttpBodyBytes } from './limits.ts';

export interface HttpExchange {
  readonly method: string;
  /** Includes the query string. */
  readonly path: string;
  readonly peer: PeerIdentity;
  /** The reason why all of this peer's requests are refused; undefined if they are allowed. */
  readonly refusal: string | undefined;
  /**
   * Reads the request body; call it once. Rejects if the client disconnects, if the body exceeds
   * {@link maxHttpBodyBytes}, or, over HTTP/2, if the server's limit for incomplete requests is exceeded.
   */
  body(): Promise<Buffer>;
  /** Sends the response headers. Must be called before `write`. */
  begin(status: number, contentType: string): void;
  /** If this returns false, wait for `onDrain`. */
  write(bytes: Uint8Array): boolean;
  end(): void;
  onDrain: (() => void) | undefined;
  /** Called if the client disconnects or the HTTP/2 stream is reset before the response is complete. */
  onCancel: (() => void) | undefined;
  readonly ended: boolean;
}

export type HttpHandler = (exchange: HttpExchange) => void;

export class BodyTooLarge extends Error {
  override readonly name = 'BodyTooLarge';

  constructor() {
    super(
      `the request body is larger than ${maxHttpBodyBytes} bytes, or the server is already buffering too much request data`,
    );
  }
}

/** Sends a complete response. */
export function respond(exchange: HttpExchange, status: number, contentType: string, text: string): void {
  exchange.begin(status, contentType);
  exchange.write(Buffer.from(text));
  exchange.end();
}

export function http1Exchange(
  request: IncomingMessage,
  response: ServerResponse,
  peer: PeerIdentity,
  refusal: string | undefined,
): HttpExchange {
  const exchange: HttpExchange = {
    method: request.method ?? '',
    path: request.url ?? '/',
    peer,
    refusal,
    onDrain: undefined,
    onCancel: undefined,
    get ended() {
      return response.writableEnded || response.destroyed;
    },
    async body() {
      const parts: Buffer[] = [];
      let bytes = 0;
      for await (const part of request as AsyncIterable<Buffer>) {
        bytes += part.length;
        if (bytes > maxHttpBodyBytes) throw new BodyTooLarge();
        parts.push(part);
      }
      return Buffer.concat(parts);
    },
    begin: (status, contentType) => void response.writeHead(status, { 'content-type': contentType }),
    write: (bytes) => response.write(bytes),
    end: () => void response.end(),
  };
  response.on('drain', () => exchange.onDrain?.());
  response.on('close', () => {
    if (!response.writableFinished) exchange.onCancel?.();
  });
  response.on('error', () => undefined);
  return exchange;
}
