/** Clients that send one request per `send`, and call `onReply` for each response. */
import { connect } from 'node:http2';
import type { TlsPems } from '../../src/lib/lean-grpc/index.ts';
import { framed, readMessages, request, streamPath, unaryPath } from './protocol.ts';

export interface Client {
  send(): void;
  close(): void;
}

export type OpenClient = (port: number, tls: TlsPems, onReply: () => void) => Client;

/** Skips the hostname check, because the test certificates name no host. */
const anyName = (): undefined => undefined;
const headers = (path: string) => ({
  ':method': 'POST',
  ':path': path,
  'content-type': 'application/grpc',
  te: 'trailers',
});
const session = (port: number, tls: TlsPems) =>
  connect(`https://127.0.0.1:${port}`, { ...tls, checkServerIdentity: anyName });

const unary: OpenClient = (port, tls, onReply) => {
  const connection = session(port, tls);
  return {
    send() {
      const stream = connection.request(headers(unaryPath));
      stream.on('trailers', (trailers) => {
        if (trailers['grpc-status'] !== '0')
          throw new Error(`a unary call failed with gRPC status ${trailers['grpc-status']}`);
        onReply();
      });
      stream.resume().end(framed(request));
    },
    close: () => connection.close(),
  };
};

const stream: OpenClient = (port, tls, onReply) => {
  const connection = session(port, tls);
  const call = connection.request(headers(streamPath));
  readMessages(call, onReply);
  return { send: () => void call.write(framed(request)), close: () => connection.destroy() };
};

export const clients: Readonly<Record<'unary' | 'stream', OpenClient>> = { unary, stream };
