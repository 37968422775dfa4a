/**
 * The HTTPS server, with HTTP/2 and HTTP/1.1 on one port, and the lifecycle of its connections. It passes requests to
 * the REST or gRPC handler.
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
/** The timeout for the headers of an HTTP/1.1 request. */
const headersTimeoutMs = 10_000;
/**
 * The timeout for a whole HTTP/1.1 request. It is long because image layers can be many GiB. Other bodies have their
 * own limit (`read-body.ts`).
 */
const requestTimeoutMs = 24 * 3_600_000;
/** The idle timeout between HTTP/1.1 requests on a connection, as in kube-apiserver. */
const idleTimeoutMs = 90_000;
const maxHeaderBytes = 64 * 1024;
const maxConnections = 20_000;
/**
 * The number of listening sockets. Each accepts one connection per event loop turn, and turns are long on an overloaded
 * master.
 */
const sockets = 16;
const backlog = 256 * sockets;
/** The limit on concurrent requests per HTTP/2 connection. Each of a client's watches counts as one request. */
const maxStreamsPerConnection = 1_000;
/** TCP keep-alive detects peers that vanished without closing the connection. */
const keepAliveMs = 30_000;
/** A new HTTP/2 session gets this long to send its first request before a draining server sends it GOAWAY. */
const firstRequestMs = 1_000;
/** Connections that are still open this long after `close` are destroyed. */
const drainTimeoutMs = 5_000;

export interface ApiServerOptions {
  readonly api: ResourceApi;
  /** The paths of the server's PEM files. The CA verifies client certificates. */
  readonly tls: TlsFiles;
  readonly listen: { readonly host: string; readonly port: number };
  /** The host:port that clients use, if it differs from `listen` or `listen` is a wildcard. */
  readonly advertised?: string | undefined;
  readonly logger: Logger;
  /** If absent, log, exec, attach and portforward requests get a 503. */
  readonly streaming?: StreamingProxy | undefined;
  /** If absent, `proxy` subresources get a 503. */
  readonly proxy?: ResourceProxy | undefined;
  /** If absent, nothing is traced. */
  readonly tracer?: Tracer | undefined;
  /** Shared with the master's other listeners. If absent, the server creates its own from `auditor` and `fairness`. */
  readonly gate?: Gate | undefined;
  /** Used only if `gate` is absent. If both are absent, nothing is audited. */
  readonly auditor?: Auditor | undefined;
  /**
   * The source of the built-in `metrics.k8s.io` API. If absent, that API responds with 503, unless an aggregated API
   * server provides it.
   */
  readonly metrics?: MetricsSource | undefined;
  /** Used only if `gate` is absent. If both are absent, requests are not queued by priority and fairness. */
  readonly fairness?: Fairness | undefined;
  /** If absent, there are no aggregated API servers. */
  readonly aggregator?: Aggregator | undefined;
  /**
   * The port on this host whose connections are reset as soon as this process exits. `/readyz` reports it to load
   * balancers. See src/lib/cluster-protocol/lifeline.ts.
   */
  readonly lifelinePort?: number | undefined;
  /** The masters to report to load balancers. See src/lib/cluster-protocol/masters-header.ts. */
  readonly masters?: (() => KnownMasters) | undefined;
  /** The checks of `/readyz`, in addition to the built-in ones, such as the check that this server is not closing. */
  readonly readiness?: HealthChecks | undefined;
  /** Checks of `/livez` and `/healthz`. */
  readonly liveness?: HealthChecks | undefined;
  /** Serves `/trimast/`. It does its own authorization, because joining hosts have no certificate yet. */
  readonly machines?: ((exchange: Exchange) => Promise<void>) | undefined;
  /** Serves `/ui/`. If absent, there is no dashboard and session cookies are ignored. */
  readonly dashboard?: Dashboard | undefined;
  /** Serves `/v2/` and does its own authorization. If absent, there is no image registry. */
  readonly registry?: ImageRegistry | undefined;
  /** Serves `/debug/status`, for administrators. */
  readonly debugStatus?: (() => object | Promise<object>) | undefined;
  /** Serves `/debug/masters`, for administrators. */
  readonly debugMasters?: (() => Promise<object>) | undefined;
  /** Serves `/debug/control-plane`, for administrators. */
  readonly debugControlPlane?: (() => Promise<object>) | undefined;
  /** Serves `/debug/doctor`: measurements of this master's host. */
  readonly debugDoctor?: (() => Promise<object>) | undefined;
  /** Whether the items of JSON lists currently keep `apiVersion` and `kind`. It is called for each list. */
  readonly typedListItems?: (() => boolean) | undefined;
  /** A client that has not finished its TLS handshake within this time is disconnected. Defaults to 10 s. */
  readonly handshakeTimeoutMs?: number | undefined;
}

export interface ImageRegistry {
  owns(path: string): boolean;
  /** Must pass the caller to `admitRegistryCaller` (`registry-callers.ts`) after authenticating it. */
  answer(request: HttpRequest, response: HttpResponse): Promise<void>;
}

export interface ApiServer {
  readonly host: string;
  /** The actual listening port, even if port 0 was configured. */
  readonly port: number;
  /** @throws Error when the address cannot be bound */
  listen(): Promise<void>;
  /** Takes over a connection that was accepted at another address of this master. */
  accept(socket: Socket): void;
  /**
   * Keeps serving, but tells every client to reconnect. Call it before `close`, to give load balancers time to notice
   * that this server is not ready.
   */
  drain(): void;
  /** Sets the PEM certificate and key for new connections, and rereads the CA file. Open connections are unaffected. */
  useCertificate(certificate: Buffer, privateKey: Buffer): void;
  /** Ends watches, gives other requests a few seconds to finish, and then destroys their connections. */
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
  /** New sessions that have not sent a request yet, for at most `firstRequestMs`. */
  readonly #fresh = new Set<ServerHttp2Session>();
  readonly #sockets = new Set<TLSSocket>();
  readonly #refusals: RefusalLog;
  /** The CAs for client certificates, in PEM. */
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
        typedListItems: options.typedListItems,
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
      // Records the failure and destroys the socket. Node.js does not close it, so a client that stalls in its
      // handshake would stay connected forever.
      failedHandshakes.add();
      this.#refusals.failed(socket.remoteAddress, error);
      socket.destroy();
    });
    this.#server.on('sessionError', (error) => options.logger.debug({ err: error }, 'HTTP/2 session failed'));
    const refused = new WeakSet<Duplex>();
    this.#server.on('clientError', (error: Error, socket: Duplex) => {
      // The event fires again for every further unparsable chunk.
      if (refused.has(socket)) return;
      refused.add(socket);
      options.logger.debug({ err: error }, 'unreadable request');
      const established = (socket as TLSSocket).getProtocol?.() != null;
      // As in Kubernetes, a request that times out before it is complete gets no response. The client of an idle
      // connection would not expect a response.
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
      server.on('error', (error) =>
        this.#options.logger.error({ err: error }, 'a listening socket of the API server reported an error'),
      );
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
    // Open requests continue, and new ones go elsewhere. The connection stays open: after GOAWAY, a client can tell
    // from the stream ID that a racing request was not processed, and retry it. After a reset it could not.
    for (const session of this.#sessions) askToLeave(session);
    // Closes all connections of load balancers, and the health check connections of other masters. `trimast lb` and the
    // leader then check `/readyz` at once, and stop sending clients here.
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
    // A client without a certificate may have a token or be anonymous.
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
    // Waits for a new session's first request, because single-request clients such as curl fail if GOAWAY arrives
    // before it.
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
      // Sends GOAWAY only after the response, so that reads that need no quorum still work when the cluster has lost
      // its quorum.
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
      this.#options.logger.error({ err: error, url: request.url }, 'a connection upgrade failed unexpectedly');
      socket.destroy();
    });
  }
}

/** Sends GOAWAY. */
function askToLeave(session: ServerHttp2Session): void {
  if (!session.destroyed && !session.closed) session.goaway();
}
