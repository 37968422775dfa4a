/**
 * In-process upgraded connections for gRPC calls. The REST API holds one end, as if a client had connected over
 * HTTP/1.1, and the call holds the other.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { ApiError } from '../../api/status.ts';
import { fromStoreError } from '../store-errors.ts';
import type { Call } from './call.ts';
import { RestRequest } from './rest-exchange.ts';

export type Upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) => Promise<void>;

export interface UpgradeRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
}

const headEnd = Buffer.from('\r\n\r\n');

/**
 * Sends the upgrade request to the REST API. Resolves when the upgraded connection has closed.
 *
 * @throws ApiError from the REST API
 */
export async function askForUpgrade(
  upgrade: Upgrade,
  call: Call,
  { method, url, headers }: UpgradeRequest,
  socket: Duplex,
  head: Buffer,
): Promise<void> {
  const request = new RestRequest(call.request, { method, url, accept: '*/*' });
  Object.assign(request.headers, { connection: 'Upgrade', ...headers });
  try {
    await upgrade(request as unknown as IncomingMessage, socket, head);
  } catch (error) {
    socket.destroy();
    const told = fromStoreError(error);
    throw told instanceof ApiError ? told : new ApiError('InternalError', String(error));
  }
}

/** Reads the head of an HTTP/1.1 request or response, and returns it with the bytes that followed. */
export async function readHead(connection: Duplex): Promise<{ readonly text: string; readonly rest: Buffer }> {
  let bytes = Buffer.alloc(0);
  while (!bytes.includes(headEnd)) {
    const chunk = connection.read() as Buffer | null;
    if (chunk) bytes = Buffer.concat([bytes, chunk]);
    else await new Promise((resolve) => connection.once('readable', resolve));
  }
  const end = bytes.indexOf(headEnd);
  return { text: bytes.toString('latin1', 0, end), rest: bytes.subarray(end + headEnd.length) };
}
