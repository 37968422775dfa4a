/**
 * The HTTPS server: HTTP/2 and HTTP/1.1 on one port, its connections and how they end. Every request ends in an answer or in a closed stream; whatever
 * a client does, it frees what it held when it goes.
 */

import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import {
  createSecureServer,
  type Http2SecureServer,
  type Http2ServerResponse,
  type ServerHttp2Session,
} from 'node:http2';
import type { AddressInfo, Server, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { ApiError } from '../../api/status.ts';
import type { KnownMasters } from '../../lib/cluster-protocol/masters-header.ts';
import type { Serving } from '../../lib/cluster-protocol/serving.ts';
import type { TlsFiles } from '../../lib/grpc/service.ts';
import { http2SessionLimits } from '../../lib/http/http2-limits.ts';
import type { Logger } from '../../lib/logger.ts';
import { listenWithAcceptors } from '../../lib/net/acceptors.ts';
import { clientProblem, RefusalLog } from '../../lib/tls/admit-client.ts';
import { serverTls } from '../../lib/tls/server-policy.ts';
import type { Aggregator } from '../aggregation/aggregator.ts';
import type { Auditor } from '../audit/index.ts';
import { noteProblem } from '../authentication/client-certificate.ts';
import type { Dashboard } from '../dashboard/index.ts';
import type { Fairness } from '../fairness/index.ts';
import { Gate } from '../gate/index.ts';
import { GrpcCalls } from '../grpc/index.ts';
import { failedHandshakes } from '../metrics/request-metrics.ts';
import type { MetricsSource } from '../metrics-api/metrics-source.ts';
import type { ResourceProxy } from '../proxy/index.ts';
import type { ResourceApi } from '../resource-api.ts';
import { fromStoreError } from '../store-errors.ts';
import type { HttpRequest, HttpResponse, StreamingProxy } from '../streaming-types.ts';
import type { Tracer } from '../tracing/index.ts';
import { isLoadBalancer, isMaster } from './caller-certificate.ts';
import { createDiscoveryRoutes } from './discovery-routes.ts';
import type { Exchange } from './exchange.ts';
import { allPass, createHealthRoutes, type HealthChecks } from './health-routes.ts';
import { RequestHandler } from './request-handler.ts';
import { Router } from './router.ts';
import { refuseUpgrade } from './upgrade.ts';

const defaultHandshakeTimeoutMs = 10_000;
/** For the head of an HTTP/1.1 request. */
const headersTimeoutMs = 10_000;
/** For all of an HTTP/1.1 request: layers of images have many GiB. Other bodies have a limit of their own (`read-body.ts`). */
const requestTimeoutMs = 24 * 3_600_000;
/** Between two HTTP/1.1 requests on a connection, as kube-apiserver. */
const idleTimeoutMs = 90_000;
const maxHeaderBytes = 64 * 1024;
const maxConnections = 20_000;
/** Connections that are accepted in one turn of the event loop, which lasts long on an overloaded master. */
const sockets = 16;
const backlog = 256 * sockets;
/** Requests at a time on one HTTP/2 connection; an informer holds one for each kind that it watches. */
const maxStreamsPerConnection = 1_000;
/** Finds peers that vanished without a word. */
const keepAliveMs = 30_000;
/** A new HTTP/2 session that has asked for nothing by then counts as one in reserve. */
const firstRequestMs = 1_000;
/** What is still running this long after `close` was called is cut off. */
const drainTimeoutMs = 5_000;

export interface ApiServerOptions {
  readonly api: ResourceApi;
  /** PEM files. The CA is that of client certificates. */
  readonly tls: TlsFiles;
  readonly listen: { readonly host: string; readonly port: number };
  /** host:port for clients, where `listen` is another one or every address. */
  readonly advertised?: string | undefined;
  readonly logger: Logger;
  /** Absent: log, exec, attach and portforward are answered with 503. */
  readonly streaming?: StreamingProxy | undefined;
  /** Absent: `proxy` subresources are answered with 503. */
  readonly proxy?: ResourceProxy | undefined;
  /** Absent: nothing is traced. */
  readonly tracer?: Tracer | undefined;
  /** Shared with the master's other entrances. Absent: one for this server alone, with `auditor` and `fairness`. */
  readonly gate?: Gate | undefined;
  /** Absent: nothing is audited. */
  readonly auditor?: Auditor | undefined;
  /** Absent: `metrics.k8s.io` is answered with 503. */
  readonly metrics?: MetricsSource | undefined;
  /** Absent: nothing waits for its turn. */
  readonly fairness?: Fairness | undefined;
  /** Absent: there are no aggregated API servers. */
  readonly aggregator?: Aggregator | undefined;
  /** At this host; told with `/readyz` for load balancers. See src/lib/cluster-protocol/lifeline.ts. */
  readonly lifelinePort?: number | undefined;
  /** Told to load balancers; see src/lib/cluster-protocol/masters-header.ts. */
  readonly masters?: (() => KnownMasters) | undefined;
  /** Checks of `/readyz`, besides that this server is not closing. */
  readonly readiness?: HealthChecks | undefined;
  /** Checks of `/livez` and `/healthz`. */
  readonly liveness?: HealthChecks | undefined;
  /** Answers what stands below `/trimast/`: machines that join have no certificate yet, so it decides itself who may do what. */
  readonly machines?: ((exchange: Exchange) => Promise<void>) | undefined;
  /** Answers what stands below `/ui/`. Absent: nobody does, and nobody is signed in by a cookie. */
  readonly dashboard?: Dashboard | undefined;
  /** Answers what stands below `/v2/`, and decides itself who may do what. Absent: there is no image registry. */
  readonly registry?: ImageRegistry | undefined;
  /** Answer of `/debug/status`, for admins. */
  readonly debugStatus?: (() => object | Promise<object>) | undefined;
  /** Answer of `/debug/masters`, for admins. */
  readonly debugMasters?: (() => Promise<object>) | undefined;
  /** Answer of `/debug/control-plane`, for admins. */
  readonly debugControlPlane?: (() => Promise<object>) | undefined;
  /** Answers `/debug/doctor`: measurements of this master's host. */
  readonly debugDoctor?: (() => Promise<object>) | undefined;
  /** A client that has not finished its TLS handshake by then is cut off. Default 10,000. */
  readonly handshakeTimeoutMs?: number | undefined;
}

export interface ImageRegistry {
  owns(path: string): boolean;
  /** Passes the caller to `admitRegistryCaller` (`registry-callers.ts`) once it knows who that is. */
  answer(request: HttpRequest, response: HttpResponse): Promise<void>;
}

export interface ApiServer {
  readonly host: string;
  /** The one that it listens on, also where 0 was asked for. */
  readonly port: number;
  /** @throws Error when the address cannot be bound */
  listen(): Promise<void>;
  /** Takes over a connection that was accepted at another address of this master. */
  accept(socket: Socket): void;
  /** Goes on serving, but asks every client to connect anew: for the time in which load balancers notice that this server is not ready. */
  drain(): void;
  /** For new connections, as PEM; those that are open go on. */
  useCertificate(certificate: Buffer, privateKey: Buffer): void;
  /** Ends watches, lets the rest finish for a few seconds, then cuts it off. */
  close(): Promise<void>;
}

/** Reads the certificate files. Does not listen yet. */
export function createApiServer(options: ApiServerOptions): ApiServer {
  return new HttpsApiServer(options);
}

class HttpsApiServer implements ApiServer {
  readonly #options: ApiServerOptions;
  readonly #server: Http2SecureServer;
  #acceptors: readonly Server[] = [];
  readonly #closing = new AbortController();
  #draining = false;
  readonly #serving: Serving | undefined;
  /** HTTP/1.1 connections whose latest request was for `/readyz`. */
  readonly #checkers = new WeakSet<object>();
  readonly #requests: RequestHandler;
  readonly #calls: GrpcCalls;
  readonly #sessions = new Set<ServerHttp2Session>();
  /** Of them, those that have not had a request yet and are new. */
  readonly #fresh = new Set<ServerHttp2Session>();
  readonly #sockets = new Set<TLSSocket>();
  readonly #refusals: RefusalLog;
  /** PEM of the authorities of client certificates. */
  #ca: Buffer;

  constructor(options: ApiServerOptions) {
    const { api, tls, streaming, proxy, metrics, readiness = {}, liveness = {}, lifelinePort, masters } = options;
    this.#options = options;
    const closing = () => (this.#closing.signal.aborted ? 'this server is closing' : undefined);
    const readyz = { ...readiness, closing };
    const gate = options.gate ?? new Gate({ auditor: options.auditor, fairness: options.fairness });
    this.#serving = gate.serving;
    const unsubscribe = gate.serving?.onChange(() => {
      if (this.#isStale) this.#sendClientsAway();
    });
    this.#closing.signal.addEventListener('abort', () => unsubscribe?.(), { once: true });
    const router = new Router({
      ...options,
      fairness: gate.fairness,
      resources: {
        api,
        streaming,
        proxy,
        metrics,
        watches: gate.watches,
        serving: gate.serving,
        closing: this.#closing.signal,
      },
      documents: createDiscoveryRoutes(
        api,
        () => options.advertised ?? `${this.host}:${this.port}`,
        options.aggregator,
      ),
      health: createHealthRoutes({ livez: liveness, readyz, lifelinePort, masters }),
    });
    this.#requests = new RequestHandler({ ...options, gate }, router);
    this.#calls = new GrpcCalls({
      ...{ api, requests: this.#requests, isReady: () => allPass(readyz) },
      closing: this.#closing.signal,
    });
    this.#refusals = new RefusalLog(options.logger);
    this.#ca = readFileSync(tls.caFile);
    this.#server = createSecureServer({
      allowHTTP1: true,
      requestCert: true,
      rejectUnauthorized: false,
      ca: this.#ca,
      cert: readFileSync(tls.certFile),
      key: readFileSync(tls.keyFile),
      ...serverTls(),
      handshakeTimeout: options.handshakeTimeoutMs ?? defaultHandshakeTimeoutMs,
      headersTimeout: headersTimeoutMs,
      requestTimeout: requestTimeoutMs,
      maxHeaderSize: maxHeaderBytes,
      ...http2SessionLimits,
      settings: { maxConcurrentStreams: maxStreamsPerConnection, maxHeaderListSize: maxHeaderBytes },
    } as Parameters<typeof createSecureServer>[0]);
    Object.assign(this.#server, { keepAliveTimeout: idleTimeoutMs });
    this.#server.on('request', (request, response) => this.#onRequest(request, response));
    this.#server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) =>
      this.#onUpgrade(request, socket, head),
    );
    this.#server.on('secureConnection', (socket) => this.#onConnection(socket));
    this.#server.on('session', (session) => this.#onSession(session));
    this.#server.on('tlsClientError', (error, socket) => {
      options.logger.debug({ err: error }, 'TLS handshake failed');
      // Node.js leaves that to us: a client that stalls in its handshake would stay for ever.
      failedHandshakes.add();
      this.#refusals.failed(socket.remoteAddress, error);
      socket.destroy();
    });
    this.#server.on('sessionError', (error) => options.logger.debug({ err: error }, 'HTTP/2 session failed'));
    const refused = new WeakSet<Duplex>();
    this.#server.on('clientError', (error: Error, socket: Duplex) => {
      // Told again for every further piece of what cannot be read.
      if (refused.has(socket)) return;
      refused.add(socket);
      options.logger.debug({ err: error }, 'unreadable request');
      const established = (socket as TLSSocket).getProtocol?.() != null;
      // Nothing was asked, or not to its end: as upstream, no answer; on a connection in reserve nobody expects one.
      const silent = (error as NodeJS.ErrnoException).code === 'ERR_HTTP_REQUEST_TIMEOUT';
      if (established && !silent)
        refuseUpgrade(socket, new ApiError('BadRequest', `the request could not be read: ${error.message}`));
      else socket.destroy();
    });
  }

  get host(): string {
    return this.#options.listen.host;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo | null)?.port ?? this.#options.listen.port;
  }

  async listen(): Promise<void> {
    const { host, port } = this.#options.listen;
    this.#acceptors = await listenWithAcceptors(this.#server, { host, port, sockets, backlog });
    const all = [this.#server, ...this.#acceptors];
    for (const server of all) {
      server.maxConnections = Math.ceil(maxConnections / all.length);
      server.on('error', (error) => this.#options.logger.error({ err: error }, 'API server socket failed'));
    }
  }

  accept(socket: Socket): void {
    this.#server.emit('connection', socket);
  }

  drain(): void {
    this.#draining = true;
    this.#sendClientsAway();
  }

  get #isStale(): boolean {
    return this.#serving?.staleReason() !== undefined;
  }

  #sendClientsAway(): void {
    // What is under way goes on, what comes next goes elsewhere. The connection stays: a request that crosses the GOAWAY is known by its number as not
    // served, and its client repeats it; after a reset it could not know.
    for (const session of this.#sessions) askToLeave(session);
    // `trimast lb` and the leader then ask for /readyz at once, and stop sending clients here.
    for (const socket of this.#sockets)
      if (isLoadBalancer(socket) || (this.#checkers.has(socket) && isMaster(socket))) socket.destroySoon();
  }

  useCertificate(cert: Buffer, key: Buffer): void {
    this.#ca = readFileSync(this.#options.tls.caFile);
    this.#server.setSecureContext({ ca: this.#ca, cert, key, ...serverTls() });
  }

  async close(): Promise<void> {
    if (this.#closing.signal.aborted) return;
    this.#draining = true;
    this.#closing.abort();
    const closed = Promise.all(
      [this.#server, ...this.#acceptors].map((server) => new Promise((resolve) => server.close(resolve))),
    );
    for (const session of this.#sessions) if (!this.#fresh.has(session)) session.close();
    (this.#server as { closeIdleConnections?: () => void }).closeIdleConnections?.();
    const timer = setTimeout(() => {
      for (const socket of this.#sockets) socket.destroy();
    }, drainTimeoutMs);
    await closed;
    clearTimeout(timer);
  }

  #onConnection(socket: TLSSocket): void {
    socket.setKeepAlive(true, keepAliveMs);
    socket.setNoDelay(true);
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    socket.on('error', (error) => this.#options.logger.debug({ err: error }, 'connection failed'));
    // Without a certificate somebody may have a token, or be nobody.
    if (socket.authorized || !socket.getPeerX509Certificate()) return;
    const problem = clientProblem(socket, this.#ca);
    if (problem === undefined) return;
    noteProblem(socket, problem);
    this.#refusals.refused(socket.remoteAddress, problem);
  }

  #onSession(session: ServerHttp2Session): void {
    this.#sessions.add(session);
    session.once('close', () => this.#sessions.delete(session));
    session.on('error', (error) => this.#options.logger.debug({ err: error }, 'HTTP/2 session failed'));
    // Who has just come has a first request on the way: clients of one request (curl) fail when they are asked to leave before it.
    this.#fresh.add(session);
    const settle = () => {
      clearTimeout(timer);
      if (!this.#fresh.delete(session) || session.destroyed) return;
      if (this.#closing.signal.aborted) session.close();
      else if (this.#draining) askToLeave(session);
    };
    const timer = setTimeout(settle, firstRequestMs);
    session.once('stream', settle);
    session.once('close', settle);
  }

  #onRequest(request: HttpRequest, response: HttpResponse): void {
    const http = response as unknown as { setHeader(name: string, value: string): void; on: Duplex['on'] };
    if (request.httpVersionMajor === 1) {
      const isCheck = request.url?.startsWith('/readyz') === true;
      if (isCheck) this.#checkers.add(request.socket);
      else this.#checkers.delete(request.socket);
      if (this.#draining || (this.#isStale && !isCheck)) http.setHeader('connection', 'close');
    } else if (this.#isStale) {
      // Only after the response, so that reads which need no quorum still work when no master has one.
      const { session } = (response as Http2ServerResponse).stream;
      http.on('close', () => session && this.#isStale && askToLeave(session as ServerHttp2Session));
    }
    http.on('error', (error) => this.#options.logger.debug({ err: error }, 'response failed'));
    const served = GrpcCalls.isCall(request)
      ? this.#calls.answer(request, response as Http2ServerResponse)
      : this.#requests.serve(request, response);
    served.catch((error) => {
      this.#options.logger.error({ err: error, url: request.url }, 'request failed unexpectedly');
      (response as unknown as Duplex).destroy();
    });
  }

  #onUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    socket.on('error', (error) => this.#options.logger.debug({ err: error }, 'upgraded connection failed'));
    this.#requests.upgrade(request, socket, head).catch((error) => {
      const told = fromStoreError(error);
      if (told instanceof ApiError) return refuseUpgrade(socket, told);
      this.#options.logger.error({ err: error, url: request.url }, 'upgrade failed unexpectedly');
      socket.destroy();
    });
  }
}

/** GOAWAY. */
function askToLeave(session: ServerHttp2Session): void {
  if (!session.destroyed && !session.closed) session.goaway();
}
