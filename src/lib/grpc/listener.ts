/**
 * The listening side of a grpc-js server, with TLS of its own in front: a client whose certificate is not accepted is refused as before, and both sides learn
 * why (admit-client.ts). grpc-js would end the connection without a word. New connections use changed certificates.
 */

import type { Server } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { createServer, type TLSSocket } from 'node:tls';
import * as grpc from '@grpc/grpc-js';
import type { Logger } from '../logger.ts';
import { listenWithAcceptors } from '../net/acceptors.ts';
import { admission, admitClient, RefusalLog } from '../tls/admit-client.ts';
import { notesProtocol } from '../tls/handshake-notes.ts';
import type { ReloadingCertificates } from '../tls/reloading-certificates.ts';
import { serverTls } from '../tls/server-policy.ts';

const handshakeTimeoutMs = 10_000;
/** At most this many TLS handshakes begin in one turn of the event loop. */
const sockets = 16;
/**
 * Short, so that a client which gets in is served before it gives up. With a long queue, thousands of agents that connect
 * at once would all time out in it, and the server would shake hands only with clients that have left.
 */
const backlog = 32 * sockets;

export interface GrpcListenerOptions {
  readonly host: string;
  /** 0: any free one. */
  readonly port: number;
  readonly certificates: ReloadingCertificates;
  /** Answers clients that speak HTTP/1.1 instead of gRPC. Absent: there are none. */
  readonly http?: Server | undefined;
  /** Told of each accepted gRPC connection before its first call. */
  readonly onConnection?: ((socket: TLSSocket) => void) | undefined;
  readonly logger: Pick<Logger, 'warn'>;
}

export interface GrpcListener {
  readonly port: number;
  /** Takes over a connection that was accepted at another address. */
  accept(socket: Socket): void;
  /** No new connections; those that are open belong to the server, which ends them. */
  close(): void;
}

/** @throws Error when the address cannot be bound */
export async function listenForGrpc(server: grpc.Server, options: GrpcListenerOptions): Promise<GrpcListener> {
  const { host, port, certificates, http, logger } = options;
  const connections = server.createConnectionInjector(grpc.ServerCredentials.createInsecure());
  const refusals = new RefusalLog(logger);
  const listener = createServer(
    {
      ...certificates.current,
      ...admission,
      ...serverTls(),
      ALPNProtocols: [notesProtocol, 'h2', ...(http ? ['http/1.1'] : [])],
      handshakeTimeout: handshakeTimeoutMs,
      noDelay: true,
    },
    (socket) => {
      socket.on('error', () => socket.destroy());
      const problem = admitClient(socket, certificates.current.ca, refusals);
      if (problem === undefined && socket.alpnProtocol !== 'h2' && http) http.emit('connection', socket);
      else if (problem === undefined) {
        options.onConnection?.(socket);
        connections.injectConnection(socket);
      } else if (socket.alpnProtocol !== notesProtocol) socket.destroy();
    },
  );
  listener.on('tlsClientError', (error, socket) => {
    refusals.failed(socket.remoteAddress, error);
    socket.destroy();
  });
  const forget = certificates.onChange((pems) => listener.setSecureContext({ ...pems, ...serverTls() }));
  const acceptors = await listenWithAcceptors(listener, { host, port, sockets, backlog });
  return {
    port: (listener.address() as AddressInfo).port,
    accept: (socket) => void listener.emit('connection', socket),
    close() {
      forget();
      for (const one of [listener, ...acceptors]) one.close();
    },
  };
}
