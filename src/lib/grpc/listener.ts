/**
 * A TLS listener in front of a grpc-js server. When it refuses a client's certificate, it logs the reason and tells it
 * to clients that negotiate `notesProtocol` (admit-client.ts); grpc-js would close the connection silently. New
 * connections use reloaded certificates.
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
/** The number of listening sockets, which limits how many TLS handshakes begin in one turn of the event loop. */
const sockets = 16;
/**
 * The listen backlog is short, so that an accepted client is served before it times out. With a long backlog, thousands
 * of agents that connect at once would all time out while they wait, and the server would handshake only with clients
 * that have already given up.
 */
const backlog = 32 * sockets;

export interface GrpcListenerOptions {
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
  readonly certificates: ReloadingCertificates;
  /** Serves clients that speak HTTP/1.1 instead of gRPC. If absent, HTTP/1.1 is not offered. */
  readonly http?: Server | undefined;
  /** Called for each accepted gRPC connection before its first call. */
  readonly onConnection?: ((socket: TLSSocket) => void) | undefined;
  readonly logger: Pick<Logger, 'warn'>;
}

export interface GrpcListener {
  readonly port: number;
  /** Takes over a connection that was accepted at another address. */
  accept(socket: Socket): void;
  /** Stops accepting connections. Open ones are left for the gRPC or HTTP server to close. */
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
