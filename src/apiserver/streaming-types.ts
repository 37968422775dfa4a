/**
 * The interface between the API server and the proxy that carries pod streams to nodes (`src/apiserver/streaming`).
 *
 * The API server has authenticated the caller, authorized the subresource and read the pod. The proxy finds the node's
 * agent and relays the bytes. Each method owns the exchange once it is called, and must end it.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import type { Duplex } from 'node:stream';
import type { Pod } from '../api/generated/types/core-v1.ts';
import type { RequestContext } from './types.ts';

/** An HTTP/2 or HTTP/1.1 request. Only the members that both share are used. */
export type HttpRequest = IncomingMessage | Http2ServerRequest;
export type HttpResponse = ServerResponse | Http2ServerResponse;

/** Subresources of a pod that need an upgraded connection (WebSocket, SPDY/3.1). */
export type UpgradeSubresource = 'exec' | 'attach' | 'portforward';

export interface StreamingProxy {
  /**
   * Serves `GET …/pods/NAME/log?container&follow&…`, and resolves when the exchange has ended. If it rejects with an
   * `ApiError` before writing, the caller responds with that Status. A later rejection only aborts the response.
   */
  handleLog(context: RequestContext, pod: Pod, request: HttpRequest, response: HttpResponse): Promise<void>;
  /** Serves a log over a WebSocket. Rejects as `handleUpgrade` does. */
  handleLogUpgrade(
    context: RequestContext,
    pod: Pod,
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
  ): Promise<void>;
  /**
   * Serves exec, attach or portforward over an upgraded HTTP/1.1 connection. `head` holds the bytes of the upgraded
   * protocol that arrived with the request. If it rejects with an `ApiError` before writing, the caller sends that
   * Status as an HTTP/1.1 response.
   */
  handleUpgrade(
    context: RequestContext,
    pod: Pod,
    subresource: UpgradeSubresource,
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
  ): Promise<void>;
}
