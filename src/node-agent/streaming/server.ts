/**
 * The agent's HTTPS server: logs and streams of the pods on this node, for the masters and for callers whose token gives them the right. Paths are those of a
 * kubelet:
 *
 *   POST /restart?onlyIfOutdated=true (no kubelet has it: the agent begins again as the program that is installed now, and pods go on)
 *   POST /csi/DRIVER/SERVICE/METHOD (no kubelet has it: a call to a CSI driver)
 *   GET /content/DIGEST (no kubelet has it: a blob of an image, for other nodes)
 *   POST /addresses (no kubelet has it: who answers for addresses of load balancers, among nodes)
 *   POST /volumeJobs/ID, GET /volumeImage/ID (no kubelet has them: backups and moves of volumes, `../volume-jobs`)
 *   /v2/… (no kubelet has it: the cluster's image registry, of which masters answer)
 *   /registry/… (no kubelet has it: blobs of the cluster's image registry, `src/registry/blobs/node-server.ts`)
 *   GET /doctor, /firewall (no kubelet has them: measurements of this host, `src/doctor`)
 *   GET /healthz, /pods, /configz, /stats/summary, /metrics, /metrics/resource, /metrics/cadvisor, /metrics/probes
 *   GET /logs/PATH, /logs/?query=SERVICE
 *   GET /containerLogs/NAMESPACE/POD/CONTAINER
 *   GET, upgraded: /connect/NAMESPACE/POD/PORT (a raw TCP connection; no kubelet has it)
 *   GET or POST, upgraded: /exec/NAMESPACE/POD/CONTAINER, /attach/NAMESPACE/POD/CONTAINER, /portForward/NAMESPACE/POD
 */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { ApiError } from '../../api/status.ts';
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
/** Layers of images have many GiB. */
const requestTimeoutMs = 24 * 3_600_000;
/** How long closing waits for what was cut off to end. */
const endLimitMs = 3_000;
const endPollMs = 20;

/** The command of an exec is part of the URL. Masters accept half of this, and add headers of their own. */
const maxHeaderBytes = 128 * 1024;

export interface StreamingServerOptions extends CallersOptions {
  readonly address: string;
  /** 0: any free one. */
  readonly port: number;
  readonly certificates: ReloadingCertificates;
  readonly pods: PodLookup;
  /** For exec, attach and port-forward. Absent: no limit. */
  readonly idleTimeoutMs?: number | undefined;
  /** Absent: only `/healthz` is answered. */
  readonly nodePages?: NodePages | undefined;
  /** Absent on a hollow node. */
  readonly hostPages?: Readonly<Record<HostPage, () => Promise<object>>> | undefined;
  /** Absent: `/logs/` is not served. */
  readonly systemLogs?: SystemLogs | undefined;
  /** Finds a CSI driver of this node. @throws Error when it is not there */
  readonly driver?: ((name: string) => Pick<Driver, 'call'>) | undefined;
  /** Absent: this node has no local volumes. */
  readonly volumeJobs?: Pick<VolumeJobs, 'answerJob' | 'answerImage'> | undefined;
  /** Takes what masters have for log pipelines. */
  readonly logEvents?: TakeLogEvents | undefined;
  /** Pods that are gone, whose logs are still here. */
  readonly removedPods?: (() => Promise<readonly RemovedPod[]>) | undefined;
  /** A blob of an image; undefined: it is not here. */
  readonly content?: ((digest: string) => Promise<Blob | undefined>) | undefined;
  /** What another node says of addresses of load balancers; returns what is known here. */
  readonly addresses?: ((claims: readonly Claim[]) => Claim[]) | undefined;
  /** Blobs of the cluster's image registry. Absent: this node keeps none. */
  readonly registry?: NodeServer | undefined;
  /** Carries requests for the image registry to masters. Absent: they are not answered. */
  readonly forwarder?: RegistryForwarder | undefined;
  /** Absent on a hollow node: exec, attach and port-forward are refused with a reason. */
  readonly containerd: { readonly socket: string } | undefined;
  /** Instead of containerd; for tests and other runtimes. */
  readonly backend?: StreamingBackend | undefined;
  /** Ends this agent and begins it again, a moment later. Absent: it cannot. */
  readonly restart?: (() => void) | undefined;
  readonly logger: Logger;
}

export interface StreamingServer {
  readonly port: number;
  /** Stops listening and drops every connection. */
  close(): Promise<void>;
}

/** Resolves once it is listening. Rejects when the address cannot be bound or a TLS file cannot be read. */
export async function startStreamingServer(options: StreamingServerOptions): Promise<StreamingServer> {
  const { pods, tokens, logger } = options;
  const ownBackend =
    options.containerd && !options.backend ? containerdBackend(options.containerd.socket, logger) : undefined;
  const backend = options.backend ?? ownBackend;
  const sockets = new Set<Duplex>();
  const callers = new Callers(options);

  const server = createServer({
    ...options.certificates.current,
    // A caller without a certificate gets a 401 rather than a broken handshake.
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

  /** Runs one exchange within the limit, after authentication. */
  const admit = async (request: IncomingMessage, run: (route: Route) => Promise<void>): Promise<void> => {
    const { route, caller } = await identify(request, () => parseRoute(request.url ?? '/'), tokens);
    await callers.run(caller, request, () => run(route));
  };

  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    const refusal = callers.refusal(request.socket);
    if (refusal) {
      // A client shows a new certificate only on a new connection.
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
        if (!options.volumeJobs) throw new ApiError('NotFound', 'this node has no local volumes');
        await options.volumeJobs[route.kind === 'volumeJobs' ? 'answerJob' : 'answerImage'](
          route.id,
          request,
          response,
        );
      } else if (route.kind === 'host') {
        if (!options.hostPages) throw new ApiError('NotFound', 'this node has no host of its own');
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
      // Commands whose clients are gone now are killed, which needs the runtime.
      const deadlineMs = performance.now() + endLimitMs;
      while (callers.streams > 0 && performance.now() < deadlineMs) await delay(endPollMs);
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

/** `closeAllConnections` knows nothing of upgraded ones. */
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
