/**
 * The agent's HTTPS server. Masters and administrators may use every path, while other nodes and callers with a token
 * may use only some (see `authenticate.ts`). The main paths that it shares with kubelet:
 *
 *   GET /healthz, /pods, /configz, /stats/summary, /metrics, /metrics/resource, /metrics/cadvisor, /metrics/probes
 *   GET /logs/PATH, /logs/?query=SERVICE
 *   GET /containerLogs/NAMESPACE/POD/CONTAINER
 *   GET or POST, upgraded: /exec/NAMESPACE/POD/CONTAINER, /attach/NAMESPACE/POD/CONTAINER, /portForward/NAMESPACE/POD
 *
 * These are specific to Trimast:
 *
 *   POST /restart?onlyIfOutdated=true           restarts the agent as the installed version; pods keep running
 *   POST /csi/DRIVER/SERVICE/METHOD             a call to a CSI driver
 *   POST /logEvents/audit, /logEvents/event     the masters' records for the log pipelines
 *   GET /removedLogs, /removedLogs/ID/CONTAINER the logs of removed pods
 *   GET /content/DIGEST                         an image blob, for other nodes
 *   POST /addresses                             claims on load balancer addresses, between nodes
 *   POST /volumeJobs/ID, GET /volumeImage/ID    volume backups and moves (`../volume-jobs`)
 *   /v2/…                                       the built-in image registry; a master checks the credentials
 *   /registry/…                                 that registry's blobs (`src/registry/blobs/node-server.ts`)
 *   GET /doctor, /firewall                      checks of this host (`src/doctor`)
 *   GET, upgraded: /connect/NAMESPACE/POD/PORT  a raw TCP connection
 */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { ApiError } from '../../api/status.ts';
import { waitUntil } from '../../lib/async/poll.ts';
import type { Logger } from '../../lib/logger.ts';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { serverTls } from '../../lib/tls/server-policy.ts';
import type { RemovedPod } from '../../log-agent/index.ts';
import type { Claim } from '../../network/addresses/claims.ts';
import type { NodeServer } from '../../registry/index.ts';
import type { Blob } from '../../registry/sharing/index.ts';
import type { PodLookup } from '../pod-lookup.ts';
import type { VolumeJobs } from '../volume-jobs/index.ts';
import type { Driver } from '../volumes/csi/driver.ts';
import { identify } from './authenticate.ts';
import { Callers, type CallersOptions } from './callers.ts';
import { closeWhenIdle } from './close-idle.ts';
import { CriStreaming } from './cri-streaming.ts';
import { ContainerdExecutor } from './exec.ts';
import { isForMasters, type RegistryForwarder } from './forward-registry.ts';
import { handleAddresses } from './handle-addresses.ts';
import { handleContent } from './handle-content.ts';
import { handleDriverCall } from './handle-driver-call.ts';
import { handleLogEvents, type TakeLogEvents } from './handle-log-events.ts';
import { handleLogs } from './handle-logs.ts';
import { handleNodePage, type NodePages } from './handle-node-page.ts';
import { handleRegistry, isForRegistry } from './handle-registry.ts';
import { handleRemovedLogs } from './handle-removed-logs.ts';
import { handleRestart } from './handle-restart.ts';
import { handleUpgrade, type StreamingBackend } from './handle-upgrade.ts';
import { type HostPage, parseRoute, type Route } from './routes.ts';
import { handleSystemLogs, type SystemLogs } from './system-logs/index.ts';
import { refuseUpgrade } from './upgrade.ts';

const keepAliveMs = 30_000;
/** The request timeout is long, because image layers can be many GiB. */
const requestTimeoutMs = 24 * 3_600_000;
/** How long `close` waits for interrupted streams to finish. */
const endLimitMs = 3_000;
const endPollMs = 20;

/**
 * The header limit is high, because the command of an exec is part of the URL. Masters accept half of this size, and
 * add headers of their own.
 */
const maxHeaderBytes = 128 * 1024;

export interface StreamingServerOptions extends CallersOptions {
  readonly address: string;
  /** 0 selects a free port. */
  readonly port: number;
  readonly certificates: ReloadingCertificates;
  readonly pods: PodLookup;
  /**
   * The idle timeout for upgraded connections: exec, attach, port-forward and TCP tunnels. If absent, there is none.
   */
  readonly idleTimeoutMs?: number | undefined;
  /**
   * Provides `/pods`, `/configz`, `/stats/summary` and the metrics. If absent, those return 404 and `/healthz` always
   * succeeds.
   */
  readonly nodePages?: NodePages | undefined;
  /** Absent on a hollow node. */
  readonly hostPages?: Readonly<Record<HostPage, () => Promise<object>>> | undefined;
  /** If absent, `/logs/` is not served. */
  readonly systemLogs?: SystemLogs | undefined;
  /** Finds a CSI driver of this node. @throws Error when it is not registered */
  readonly driver?: ((name: string) => Pick<Driver, 'call'>) | undefined;
  /** Absent if this node has no local volumes. */
  readonly volumeJobs?: Pick<VolumeJobs, 'answerJob' | 'answerImage'> | undefined;
  /** Receives the masters' records for the log pipelines. */
  readonly logEvents?: TakeLogEvents | undefined;
  /** Returns the removed pods whose logs are still on this node. */
  readonly removedPods?: (() => Promise<readonly RemovedPod[]>) | undefined;
  /** Returns an image blob, or undefined if this node does not have it. */
  readonly content?: ((digest: string) => Promise<Blob | undefined>) | undefined;
  /** Applies another node's claims on load balancer addresses, and returns this node's claims for them. */
  readonly addresses?: ((claims: readonly Claim[]) => Claim[]) | undefined;
  /** Serves the built-in registry's blobs. Absent if this node stores none. */
  readonly registry?: NodeServer | undefined;
  /** Forwards image registry requests to the masters. If absent, they are not served. */
  readonly forwarder?: RegistryForwarder | undefined;
  /** Absent on a hollow node: exec, attach and port-forward are refused with a reason. */
  readonly containerd: { readonly socket: string } | undefined;
  /** Replaces containerd, for tests and other runtimes. */
  readonly backend?: StreamingBackend | undefined;
  /** Restarts this agent a moment later. If absent, restart requests are refused. */
  readonly restart?: (() => void) | undefined;
  readonly logger: Logger;
}

export interface StreamingServer {
  readonly port: number;
  /** Stops listening and drops every connection. */
  close(): Promise<void>;
}

/**
 * Resolves once the server is listening. Rejects if it cannot start, for example because the address cannot be bound.
 */
export async function startStreamingServer(options: StreamingServerOptions): Promise<StreamingServer> {
  const { pods, tokens, logger } = options;
  const ownBackend =
    options.containerd && !options.backend ? containerdBackend(options.containerd.socket, logger) : undefined;
  const backend = options.backend ?? ownBackend;
  const sockets = new Set<Duplex>();
  const callers = new Callers(options);

  const server = createServer({
    ...options.certificates.current,
    // The client certificate is optional in the handshake, so that a caller without one can send a bearer token, or
    // gets a 401 instead of a TLS error.
    requestCert: true,
    rejectUnauthorized: false,
    ...serverTls(),
    requestTimeout: requestTimeoutMs,
    maxHeaderSize: maxHeaderBytes,
  });
  const forgetCertificates = options.certificates.onChange((pems) =>
    server.setSecureContext({ ...pems, ...serverTls() }),
  );

  server.on('secureConnection', (socket: Duplex) => {
    sockets.add(socket);
    callers.connected(socket);
    socket.once('close', () => sockets.delete(socket));
  });

  /** Authenticates and authorizes a request, and runs it within the stream limits. */
  const admit = async (request: IncomingMessage, run: (route: Route) => Promise<void>): Promise<void> => {
    const { route, caller } = await identify(request, () => parseRoute(request.url ?? '/'), tokens);
    await callers.run(caller, request, () => run(route));
  };

  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    const refusal = callers.refusal(request.socket);
    if (refusal) {
      // Closes the connection, because a client can present a new certificate only on a new one.
      answerError(response.setHeader('connection', 'close'), refusal, logger);
      return;
    }
    if (options.forwarder && isForMasters(request)) {
      void options.forwarder.answer(request, response);
      return;
    }
    if (isForRegistry(request)) {
      handleRegistry(options.registry, request, response).catch((error: unknown) =>
        answerError(response, error, logger),
      );
      return;
    }
    admit(request, async (route) => {
      if (route.kind === 'restart') {
        handleRestart(options.restart, request, route.query, response);
      } else if (route.kind === 'driver') {
        await handleDriverCall(options.driver, route.call, request, response);
      } else if (route.kind === 'logEvents') {
        await handleLogEvents(options.logEvents, route.of, request, response);
      } else if (route.kind === 'removedLogs') {
        const removed = (await options.removedPods?.()) ?? [];
        await handleRemovedLogs(removed, route.path, route.query, response);
      } else if (route.kind === 'content') {
        await handleContent(options.content, route.digest, request, response);
      } else if (route.kind === 'addresses') {
        await handleAddresses(options.addresses, request, response);
      } else if (route.kind === 'volumeJobs' || route.kind === 'volumeImage') {
        if (!options.volumeJobs) throw new ApiError('NotFound', 'this node does not support local volumes');
        await options.volumeJobs[route.kind === 'volumeJobs' ? 'answerJob' : 'answerImage'](
          route.id,
          request,
          response,
        );
      } else if (route.kind === 'host') {
        if (!options.hostPages) throw new ApiError('NotFound', 'this is a hollow node: it has no host to inspect');
        const body = JSON.stringify(await options.hostPages[route.what]());
        response.writeHead(200, { 'content-type': 'application/json' }).end(body);
      } else if (route.kind === 'node') {
        await handleNodePage(options.nodePages, route.what, route.query, response);
      } else if (route.kind === 'systemLogs') {
        await handleSystemLogs(options.systemLogs, route.path, route.query, response);
      } else if (route.kind === 'logs') {
        await handleLogs(pods, route.path, route.query, response, Date.now());
      } else {
        throw new ApiError('BadRequest', `${route.kind} needs an upgraded connection (WebSocket or SPDY/3.1)`);
      }
    }).catch((error: unknown) => answerError(response, error, logger));
  });

  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    socket.on('error', (error) => logger.debug({ err: error }, 'streaming connection failed'));
    (socket as Socket).setKeepAlive(true, keepAliveMs);
    if (options.idleTimeoutMs !== undefined) closeWhenIdle(socket as Socket, options.idleTimeoutMs);
    const refusal = callers.refusal(socket);
    if (refusal) {
      refuseUpgrade(socket, refusal);
      return;
    }
    admit(request, (route) => handleUpgrade(pods, backend, route, { request, socket, head }, logger)).catch(
      (error: unknown) => {
        refuseUpgrade(socket, asApiError(error, logger));
      },
    );
  });

  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(options.port, options.address, resolve);
  });
  const { port } = server.address() as AddressInfo;
  logger.info({ address: options.address, port }, 'streaming server is listening');
  return {
    port,
    async close() {
      forgetCertificates();
      callers.stop();
      await closeServer(server, sockets);
      // Waits before closing the runtime connection, which is needed to kill the commands of the disconnected clients.
      await waitUntil(() => callers.streams <= 0, { intervalMs: endPollMs, timeoutMs: endLimitMs });
      ownBackend?.close();
    },
  };
}

function containerdBackend(socket: string, logger: Logger): StreamingBackend & { close(): void } {
  const executor = new ContainerdExecutor(socket, logger);
  const streaming = new CriStreaming(socket);
  return {
    executor,
    streaming,
    close() {
      executor.close();
      streaming.close();
    },
  };
}

/** Destroys the sockets itself, because `closeAllConnections` ignores upgraded connections. */
function closeServer(server: Server, sockets: ReadonlySet<Duplex>): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    for (const socket of sockets) socket.destroy();
  });
}

function answerError(response: ServerResponse, error: unknown, logger: Logger): void {
  const apiError = asApiError(error, logger);
  if (response.headersSent) {
    response.destroy();
    return;
  }
  response.writeHead(apiError.code, { 'content-type': 'application/json' }).end(JSON.stringify(apiError.toStatus()));
}

function asApiError(error: unknown, logger: Logger): ApiError {
  if (error instanceof ApiError) return error;
  logger.error({ err: error }, 'streaming request failed');
  return new ApiError('InternalError', `Internal error occurred: ${(error as Error).message}`, undefined, {
    cause: error,
  });
}
