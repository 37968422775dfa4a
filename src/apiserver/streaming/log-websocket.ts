/**
 * Serves `GET …/pods/NAME/log` over a WebSocket. Message boundaries have no meaning. The subprotocols are
 * `binary.k8s.io` (the default) and `base64.binary.k8s.io`, whose messages are text. Input from the client is ignored.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { ApiError } from '../../api/status.ts';

const binaryProtocol = 'binary.k8s.io';
const base64Protocol = 'base64.binary.k8s.io';

/** The size limit for messages from the client, which are ignored. */
const maxMessageBytes = 64 * 1024;

/** @throws ApiError BadRequest, before writing, if the request is not a supported WebSocket handshake */
export function chooseLogProtocol(request: IncomingMessage): string {
  if (request.headers.upgrade?.toLowerCase() !== 'websocket') {
    throw new ApiError(
      'BadRequest',
      `cannot upgrade to "${request.headers.upgrade ?? ''}": a log request can only be upgraded to a WebSocket`,
    );
  }
  const offered = (request.headers['sec-websocket-protocol'] ?? '').split(',').map((one) => one.trim());
  const chosen = ['', binaryProtocol, base64Protocol].find((one) => offered.includes(one));
  if (chosen !== undefined) return chosen;
  throw new ApiError(
    'BadRequest',
    `no common WebSocket subprotocol: offered "${offered.join(', ')}", supported: ${binaryProtocol}, ${base64Protocol}`,
  );
}

/**
 * Completes the WebSocket handshake with the subprotocol `protocol`, or with none if it is empty.
 *
 * @throws ApiError for an invalid handshake
 */
export function acceptLogSocket(
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  protocol: string,
): Promise<WebSocket> {
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    maxPayload: maxMessageBytes,
    perMessageDeflate: false,
    handleProtocols: () => protocol || false,
  });
  return new Promise((resolve, reject) => {
    server.on('wsClientError', (error) => reject(new ApiError('BadRequest', error.message)));
    server.handleUpgrade(request, socket, head, resolve);
  });
}

/** Sends `chunks` with backpressure, then closes. Resolves early if the client disconnects. */
export async function sendLog(socket: WebSocket, protocol: string, chunks: AsyncIterable<Buffer>): Promise<void> {
  // Clients wait for an initial empty message as confirmation that the stream has started.
  await send(socket, protocol, Buffer.alloc(0));
  for await (const chunk of chunks) {
    if (socket.readyState !== socket.OPEN) return;
    await send(socket, protocol, chunk);
  }
  socket.close(1000);
}

/** Resolves when the bytes were handed to the operating system, or the connection is gone. */
function send(socket: WebSocket, protocol: string, chunk: Buffer): Promise<void> {
  const isText = protocol === base64Protocol;
  return new Promise((resolve) => {
    socket.send(isText ? chunk.toString('base64') : chunk, { binary: !isText }, () => resolve());
  });
}
