/**
 * A gRPC server over HTTP/2 with mutual TLS (optional in tests), for services where the cost per call matters. It uses
 * no Node.js stream per call, and usually only one write per connection and event loop turn.
 */

import { readFileSync } from 'node:fs';
import type { Server as HttpServer } from 'node:http';
import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket, type Server as TlsServer } from 'node:tls';
import { createServer as createHttpServer } from '../http/node-http.ts';
import { listenWithAcceptors } from '../net/acceptors.ts';
import { admission, admitClient, RefusalLog } from '../tls/admit-client.ts';
import { notesProtocol } from '../tls/handshake-notes.ts';
import { serverTls } from '../tls/server-policy.ts';
import type { Method, PeerIdentity } from './call.ts';
import { ServerConnection } from './connection.ts';
import { type HttpExchange, type HttpHandler, http1Exchange, respond } from './http-exchange.ts';
import {
  defaultLimits,
  drainMs,
  type LeanLimits,
  laterMs,
  maxHeaderBytes,
  maxPartialBytes,
  maxUnreadBytes,
  strikeWindowMs,
} from './limits.ts';

export interface LeanServerOptions {
  /** Keyed by path: `/package.Service/Method`. */
  readonly methods: ReadonlyMap<string, Method>;
  /**
   * The CA, certificate and key, as PEM files or PEM data. Clients must have a certificate signed by that CA. If
   * absent, connections are unencrypted, for tests.
   */
  readonly tls?: { readonly caFile: string; readonly certFile: string; readonly keyFile: string } | TlsPems | undefined;
  readonly limits?: Partial<LeanLimits> | undefined;
  /**
   * The number of listening sockets on the port. Node.js accepts one connection per listening socket and event loop
   * turn, so with one socket the last of a hundred simultaneous clients waits a hundred turns. Default: 1.
   */
  readonly acceptors?: number | undefined;
  /** Returns the reason to refuse all calls of this peer, or undefined to allow them. */
  readonly refuse?: (peer: PeerIdentity) => string | undefined;
  /** Logs certificate rejections by either side. By default they are not logged. */
  readonly refusals?: RefusalLog | undefined;
  /**
   * Handles plain HTTP requests, and enables HTTP/1.1. If absent, plain requests over HTTP/2 get status 415, and
   * HTTP/1.1 is not served.
   */
  readonly http?: HttpHandler | undefined;
  /**
   * Called when a handler throws anything other than a GrpcError, or when generating a lazy response fails. In the
   * second case, `path` names the stream instead of the method.
   */
  readonly onFailure: (path: string, error: unknown) => void;
}

/** PEM-encoded certificates and key. */
export interface TlsPems {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
}

interface Peer {
  readonly connection: ServerConnection;
  readonly socket: Socket;
  idleSinceMs: number | undefined;
  silentSinceMs: number | undefined;
}

const nobody: PeerIdentity = { commonName: '', organizations: [] };
/** How long a client with a rejected certificate stays connected, so that it can receive the reason. */
const refusalMs = 2_000;
const backlogPerSocket = 1_024;

export class LeanServer {
  readonly #options: LeanServerOptions;
  readonly #services: ReadonlySet<string>;
  readonly #server: Server | TlsServer;
  /** Additional listeners on the same port, which pass their connections to `#server`. */
  readonly #acceptors: Server[] = [];
  readonly #limits: LeanLimits;
  readonly #refusals: RefusalLog;
  /** The PEM of the CAs whose client certificates are accepted. */
  #ca: Buffer | undefined;
  readonly #peers = new Set<Peer>();
  readonly #sockets = new Set<Socket>();
  #flushes: ServerConnection[] = [];
  #laterFlushes = new Set<ServerConnection>();
  #partialBytes = 0;
  readonly #timers: NodeJS.Timeout[] = [];
  #stopping = false;
  #http1: HttpServer | undefined;
  readonly #http1Peers = new WeakMap<Socket, { identity: PeerIdentity; refusal: string | undefined }>();

  constructor(options: LeanServerOptions) {
    this.#options = options;
    this.#limits = { ...defaultLimits, ...options.limits };
    this.#services = new Set([...options.methods.keys()].map((path) => path.split('/')[1]!));
    const { tls } = options;
    this.#refusals = options.refusals ?? new RefusalLog({ warn: () => undefined });
    if (tls) {
      const pems = pemsOf(tls);
      this.#ca = pems.ca;
      this.#server = createTlsServer(
        {
          ...pems,
          ...admission,
          ...serverTls(),
          ALPNProtocols: [notesProtocol, 'h2', ...(options.http ? ['http/1.1'] : [])],
          handshakeTimeout: this.#limits.handshakeTimeoutMs,
          noDelay: true,
        },
        (socket) => this.#secured(socket),
      );
      this.#server.on('tlsClientError', (error: Error, socket: Socket) => {
        this.#refusals.failed(socket.remoteAddress, error);
        socket.destroy();
      });
    } else this.#server = createServer({ noDelay: true }, (socket) => this.#sniff(socket, nobody, undefined));
    this.#server.on('connection', (socket: Socket) => this.#accepted(socket));
  }

  /** Sets the certificates for new connections. Only valid for a TLS server. */
  setCertificates(pems: TlsPems): void {
    this.#ca = pems.ca;
    (this.#server as TlsServer).setSecureContext({ ...pems, ...serverTls() });
  }

  /** The number of open connections, including those still in the handshake. */
  get connections(): number {
    return this.#sockets.size;
  }

  /** Starts listening, and resolves to the bound port. */
  async listen(host: string, port: number): Promise<number> {
    const sockets = this.#options.acceptors ?? 1;
    const backlog = sockets * backlogPerSocket;
    this.#acceptors.push(...(await listenWithAcceptors(this.#server, { host, port, sockets, backlog })));
    const { keepaliveTimeoutMs, idleTimeoutMs } = this.#limits;
    this.#timers.push(setInterval(() => this.#checkAlive(), keepaliveTimeoutMs).unref());
    if (Number.isFinite(idleTimeoutMs))
      this.#timers.push(setInterval(() => this.#checkIdle(), idleTimeoutMs / 4).unref());
    this.#timers.push(setInterval(() => this.#forgive(), strikeWindowMs).unref());
    return (this.#server.address() as { port: number }).port;
  }

  /** Takes over a connection that was accepted elsewhere. */
  accept(socket: Socket): void {
    this.#server.emit('connection', socket);
  }

  /** Closes the listeners and all connections immediately. */
  close(): void {
    this.#stopping = true;
    for (const timer of this.#timers) clearInterval(timer);
    for (const server of [this.#server, ...this.#acceptors]) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Shuts down gracefully: running calls and streams get `drainMs` to finish. */
  async stop(): Promise<void> {
    this.#stopping = true;
    for (const timer of this.#timers) clearInterval(timer);
    if (!this.#server.listening) return;
    const closed = Promise.all(
      [this.#server, ...this.#acceptors].map((server) => new Promise<void>((resolve) => server.close(() => resolve()))),
    );
    for (const { connection } of this.#peers) connection.drain();
    const forced = setTimeout(() => {
      for (const socket of this.#sockets) socket.destroy();
    }, drainMs);
    await closed;
    clearTimeout(forced);
  }

  #accepted(socket: Socket): void {
    if (this.#sockets.size >= this.#limits.maxConnections || this.#stopping) {
      socket.destroy();
      return;
    }
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    socket.on('error', () => socket.destroy());
  }

  /**
   * Handles a completed TLS handshake. A client whose certificate is rejected gets the reason in response to every
   * call, and is then disconnected. A `notesProtocol` connection carries no calls, and is left to `admitClient`.
   */
  #secured(socket: TLSSocket): void {
    const problem = admitClient(socket, this.#ca!, this.#refusals);
    if (socket.alpnProtocol === notesProtocol) return;
    if (problem === undefined) {
      const identity = identityOf(socket);
      this.#begin(socket, identity, this.#options.refuse?.(identity));
      return;
    }
    this.#begin(socket, nobody, `this server does not accept the client: ${problem}`);
    const end = setTimeout(() => socket.destroy(), refusalMs);
    socket.once('close', () => clearTimeout(end));
  }

  #begin(socket: TLSSocket, identity: PeerIdentity, refusal: string | undefined): void {
    if (socket.alpnProtocol === 'h2') this.#connected(socket, identity, refusal);
    else this.#sniff(socket, identity, refusal);
  }

  /** Detects the HTTP version from the first bytes. Without an `http` handler, it assumes HTTP/2. */
  #sniff(socket: Socket, identity: PeerIdentity, refusal: string | undefined): void {
    const { http } = this.#options;
    if (!http) {
      this.#connected(socket, identity, refusal);
      return;
    }
    const silent = setTimeout(() => socket.destroy(), this.#limits.handshakeTimeoutMs).unref();
    socket.once('close', () => clearTimeout(silent));
    socket.once('data', (first: Buffer) => {
      clearTimeout(silent);
      socket.pause();
      socket.unshift(first);
      if (first.subarray(0, 3).toString('latin1') === 'PRI') this.#connected(socket, identity, refusal);
      else {
        this.#http1 ??= this.#startHttp1(http);
        this.#http1Peers.set(socket, { identity, refusal });
        this.#http1.emit('connection', socket);
      }
      socket.resume();
    });
  }

  #startHttp1(http: HttpHandler): HttpServer {
    const limits = { headersTimeout: this.#limits.handshakeTimeoutMs, maxHeaderSize: maxHeaderBytes };
    return createHttpServer(limits, (request, response) => {
      const { identity, refusal } = this.#http1Peers.get(request.socket)!;
      http(http1Exchange(request, response, identity, refusal));
    });
  }

  #connected(socket: Socket, identity: PeerIdentity, refusal?: string): void {
    if (socket.destroyed) return;
    const connection = new ServerConnection(
      {
        write: (bytes) => socket.write(bytes),
        close: () => socket.end(),
        wantsFlush: (one) => this.#wantsFlush(one),
        wantsFlushLater: (one) => this.#wantsFlushLater(one),
        method: (path) => this.#options.methods.get(path),
        http: this.#options.http ?? refuseHttp,
        hasService: (name) => this.#services.has(name),
        account: (bytes) => {
          this.#partialBytes += bytes;
          return this.#partialBytes <= maxPartialBytes;
        },
        failed: this.#options.onFailure,
        limits: this.#limits,
        refusal,
      },
      identity,
    );
    const peer: Peer = { connection, socket, silentSinceMs: undefined, idleSinceMs: undefined };
    this.#peers.add(peer);
    const greeting = setTimeout(() => {
      if (!connection.greeted) socket.destroy();
    }, this.#limits.handshakeTimeoutMs).unref();
    socket.on('data', (chunk: Buffer) => {
      connection.receive(chunk);
      if (socket.writableLength > maxUnreadBytes) socket.pause();
    });
    socket.on('drain', () => {
      socket.resume();
      // Resume sending in a later turn of the event loop, so that a large response on a fast network does not block
      // other work.
      setImmediate(() => connection.drained());
    });
    // HTTP/2 has no half-open connections, so close when the client does.
    socket.on('end', () => socket.end());
    socket.on('error', () => socket.destroy());
    socket.once('close', () => {
      clearTimeout(greeting);
      this.#peers.delete(peer);
      connection.lost();
    });
  }

  #wantsFlush(connection: ServerConnection): void {
    if (this.#flushes.push(connection) === 1) setImmediate(() => this.#flush());
  }

  #wantsFlushLater(connection: ServerConnection): void {
    if (this.#laterFlushes.add(connection).size === 1) setTimeout(() => this.#flushLater(), laterMs);
  }

  #flushLater(): void {
    const connections = this.#laterFlushes;
    this.#laterFlushes = new Set();
    for (const connection of connections) connection.flush();
  }

  #flush(): void {
    const flushes = this.#flushes;
    this.#flushes = [];
    for (const connection of flushes) connection.flush();
  }

  #checkAlive(): void {
    const nowMs = performance.now();
    const { keepaliveIntervalMs, keepaliveTimeoutMs } = this.#limits;
    for (const peer of this.#peers) {
      // This method runs once per keepalive timeout, but starts a liveness check only once per keepalive interval.
      if (peer.silentSinceMs === undefined) {
        if (Math.floor(nowMs / keepaliveTimeoutMs) % (keepaliveIntervalMs / keepaliveTimeoutMs) !== 0) continue;
        if (!peer.connection.checkAlive()) peer.silentSinceMs = nowMs;
      } else if (peer.connection.checkAlive()) peer.silentSinceMs = undefined;
      else if (nowMs - peer.silentSinceMs >= keepaliveTimeoutMs) peer.socket.destroy();
    }
  }

  #checkIdle(): void {
    const nowMs = performance.now();
    for (const peer of this.#peers) {
      if (peer.connection.openCalls > 0) peer.idleSinceMs = undefined;
      else if (peer.idleSinceMs === undefined) peer.idleSinceMs = nowMs;
      else if (nowMs - peer.idleSinceMs >= this.#limits.idleTimeoutMs) peer.socket.destroy();
    }
  }

  #forgive(): void {
    for (const { connection } of this.#peers) connection.forgiveStrikes();
  }
}

/** Responds with 415, so that a non-gRPC client does not mistake a 200 for success (gRPC's PROTOCOL-HTTP2). */
function refuseHttp(exchange: HttpExchange): void {
  respond(
    exchange,
    415,
    'text/plain',
    'this port accepts only gRPC requests, with the content type application/grpc\n',
  );
}

function pemsOf(tls: NonNullable<LeanServerOptions['tls']>): TlsPems {
  if ('ca' in tls) return tls;
  return { ca: readFileSync(tls.caFile), cert: readFileSync(tls.certFile), key: readFileSync(tls.keyFile) };
}

function identityOf(socket: TLSSocket): PeerIdentity {
  const subject = socket.getPeerCertificate().subject as { CN?: string; O?: string | string[] } | undefined;
  const organizations = subject?.O === undefined ? [] : Array.isArray(subject.O) ? subject.O : [subject.O];
  // A dual-stack socket reports IPv4 addresses as `::ffff:10.0.0.1`.
  const address = socket.remoteAddress?.replace(/^::ffff:/, '');
  return { commonName: subject?.CN ?? '', organizations, address };
}
