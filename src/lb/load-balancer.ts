/**
 * A TCP load balancer in front of the masters: it copies bytes and never looks into TLS. A backend that fails its
 * health check or refuses a connection is ejected at once, and the next one is tried before the client notices.
 *
 * A backend whose check is late may be merely busy, so new connections only prefer the others. After `unresponsiveMs`
 * of silence, or of being unready, a backend's connections are closed if another backend can take them.
 */
import { type AddressInfo, createServer, type Server } from 'node:net';
import { sleep } from '../lib/async/sleep.ts';
import type { Logger } from '../lib/logger.ts';
import { ReloadingCertificates } from '../lib/tls/reloading-certificates.ts';
import { keepCertificates } from '../pki/renewal/keeper.ts';
import { BackendPool } from './backend-pool.ts';
import type { BackendState } from './balancer.ts';
import type { LoadBalancerConfig } from './config.ts';
import { Connections } from './connections.ts';
import { type Forwarding, forward } from './forward.ts';
import { parseAddress } from './parse-address.ts';
import { takeAddress } from './take-address.ts';

const maxConnections = 10_000;
/** How long a graceful shutdown waits for pending responses. Most responses take much less time. */
const finishTimeoutMs = 2_000;
/**
 * How long a load balancer that replaces a running one waits for a ready master, before it takes over the listening
 * address anyway.
 */
const readyTimeoutMs = 3_000;

export interface LoadBalancer {
  readonly host: string;
  readonly port: number;
  state(): BackendState[];
  /**
   * Replaces the configured backends. Discovered masters take precedence over them. Open connections to removed
   * backends stay open.
   * @throws RangeError for an invalid list
   */
  setBackends(backends: LoadBalancerConfig['backends']): void;
  /**
   * Stops listening at once, and closes each connection after its pending response. Resolves when all are closed, or
   * after a timeout, which leaves the rest open until `close`.
   */
  finish(): Promise<void>;
  /** Stops listening and closes every connection. */
  close(): Promise<void>;
}

/**
 * Starts a load balancer. `endPredecessor` stops another load balancer that currently holds the address.
 * @throws RangeError for an invalid configuration, or Error if the address is in use or a file cannot be read
 */
export async function startLoadBalancer(
  config: LoadBalancerConfig,
  logger: Logger,
  endPredecessor?: () => void,
): Promise<LoadBalancer> {
  const listen = parseAddress(config.listen);
  const { pool, stopChecks } = startCheckingBackends(config, logger);
  const connections = new Connections();
  const server = createListener({ pool, connections, logger });
  try {
    if (endPredecessor) await Promise.race([pool.firstReady, sleep(readyTimeoutMs)]);
    await takeAddress(server, listen, endPredecessor);
  } catch (error) {
    stopChecks();
    throw error;
  }
  server.on('error', (error) => logger.error({ error: error.message }, 'listener failed'));
  const { port } = server.address() as AddressInfo;
  logger.info({ listen: `${listen.host}:${port}`, backends: config.backends }, 'load balancer started');

  return {
    host: listen.host,
    port,
    state: () => pool.balancer.state(),
    setBackends: (backends) => pool.configure(backends),
    async finish() {
      server.close();
      await connections.finish(finishTimeoutMs);
    },
    async close() {
      stopChecks();
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      connections.cut();
      await closed;
    },
  };
}

/** Starts the health checks, and keeps their client certificate renewed. */
function startCheckingBackends(config: LoadBalancerConfig, logger: Logger): { pool: BackendPool; stopChecks(): void } {
  const certificates = new ReloadingCertificates(config.tls, (problem) => logger.error({ problem }, 'certificates'));
  const pool = new BackendPool(config, certificates, logger);
  pool.configure(config.backends);
  const stopReloading = certificates.onChange(() => logger.info('health checks now use a new certificate'));
  const stopRenewing = keepCertificates({ identities: [config.tls], masters: () => pool.addresses(), logger });
  return {
    pool,
    stopChecks() {
      stopReloading();
      stopRenewing();
      pool.stopChecks();
    },
  };
}

function createListener(context: Forwarding): Server {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
    context.connections.begin(client);
    // The client may disconnect at any time. The handlers of its `close` event clean up.
    client.on('error', (error) => context.logger.debug({ error: error.message }, 'client connection failed'));
    forward(context, client);
  });
  server.maxConnections = maxConnections;
  return server;
}
