/**
 * A TCP load balancer in front of the masters: it copies bytes and never looks into TLS. A backend that fails is ejected at once, by its
 * health check or by a refused connection, and then the next one is tried before the client sees anything.
 *
 * A backend whose check is late may be merely busy: new connections prefer the others, and it is ejected only when it has sent nothing for
 * `unresponsiveMs`. Its connections are then cut, if another one is ready and was not silent itself meanwhile.
 */
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { LifelineWatch } from '../lib/cluster-protocol/lifeline.ts';
import type { Logger } from '../lib/logger.ts';
import { ReloadingCertificates } from '../lib/tls/reloading-certificates.ts';
import { keepCertificates } from '../pki/renewal/keeper.ts';
import { type BackendState, Balancer } from './balancer.ts';
import type { LoadBalancerConfig } from './config.ts';
import { Connections } from './connections.ts';
import { type Health, startHealthCheck } from './health-check.ts';
import { MasterNews } from './master-news.ts';
import { mergeBackends } from './merge-backends.ts';
import { type HostAndPort, parseAddress } from './parse-address.ts';
import { Silence } from './silence.ts';
import { takeAddress } from './take-address.ts';

const maxConnections = 10_000;
const connectTimeoutMs = 1_000;
/** More than any client says before it is answered. */
const maxGreetingBytes = 64 * 1024;
const defaultCheckTimeoutMs = 500;
const defaultCheckIntervalMs = 200;
/** A backend that is silent for this long is taken for gone: its connections are closed. */
const defaultUnresponsiveMs = 5_000;
const keepAliveMs = 10_000;
/** Most answers take much less. */
const finishTimeoutMs = 2_000;
/** A successor takes over with a master at hand, or without one if there is none. */
const readyTimeoutMs = 3_000;

export interface LoadBalancer {
  readonly host: string;
  readonly port: number;
  state(): BackendState[];
  /**
   * What the configuration names. Masters tell of others, which are used before these.
   * Connections to backends that are left out go on until they end. @throws RangeError for a list that cannot work
   */
  setBackends(backends: LoadBalancerConfig['backends']): void;
  /** Stops listening at once. Clients get the answers that they wait for, then their connections end; resolves when all have, or after a while. */
  finish(): Promise<void>;
  /** Stops listening and closes every connection. */
  close(): Promise<void>;
}

interface Backend extends HostAndPort {
  readonly name: string;
  /** Client sockets that this backend serves. */
  readonly clients: Set<Socket>;
  readonly silence: Silence;
  /** When it had last been silent for half of `unresponsiveMs`. */
  silentAtMs?: number;
  lifeline?: LifelineWatch;
  /** Why it was not ready last. */
  reason?: string;
}

/**
 * `endPredecessor`: another one has the address until then.
 * @throws RangeError for a configuration that cannot work; Error when the address is taken or a file cannot be read.
 */
export async function startLoadBalancer(
  config: LoadBalancerConfig,
  logger: Logger,
  endPredecessor?: () => void,
): Promise<LoadBalancer> {
  const listen = parseAddress(config.listen);
  const balancer = new Balancer(config.backends.map((backend) => backend.name));
  const backends = new Map<string, Backend>();
  const certificates = new ReloadingCertificates(config.tls, (problem) => logger.error({ problem }, 'certificates'));
  const forgetCertificates = certificates.onChange(() => logger.info('masters are asked with a new certificate'));
  const conversations = new Connections();
  const firstReady = Promise.withResolvers<void>();
  const news = new MasterNews(config.mastersFile, logger);
  let configured = config.backends;
  const unresponsiveMs = config.unresponsiveMs ?? defaultUnresponsiveMs;

  const server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
    conversations.begin(client);
    // The client may go away at any time; its `close` does all the work.
    client.on('error', (error) => logger.debug({ error: error.message }, 'client connection failed'));
    forward(client, new Set());
  });
  server.maxConnections = maxConnections;

  /** `sent`: what the client has said to backends that went away without a word. */
  function forward(client: Socket, tried: Set<string>, sent: readonly Buffer[] = []): void {
    const name = balancer.choose(tried);
    const backend = name === undefined ? undefined : backends.get(name)!;
    if (!backend) {
      logger.warn({ tried: [...tried] }, 'no master accepts connections; client refused');
      client.resetAndDestroy();
      return;
    }
    balancer.opened(backend.name);
    const upstream = connect({ host: backend.host, port: backend.port, allowHalfOpen: true, noDelay: true });
    let connected = false;
    // TLS begins with the client's greeting. As long as nobody has answered it, another backend can have it: this one may just be ending.
    let greeting: Buffer[] | undefined = [...sent];
    const listen = (chunk: Buffer) => {
      greeting?.push(chunk);
      if (greeting && greeting.reduce((bytes, { length }) => bytes + length, 0) > maxGreetingBytes) answered();
    };
    const answered = () => {
      greeting = undefined;
      client.off('data', listen);
    };
    const giveUp = () => {
      if (!connected) upstream.destroy(new Error(`no connection within ${connectTimeoutMs} ms`));
    };
    // Where it was this process that stood still, the answer is there and has its turn before the immediate.
    const deadline = setTimeout(() => setImmediate(giveUp), connectTimeoutMs);
    const abandon = () => upstream.destroy();
    client.once('close', abandon);

    upstream.once('connect', () => {
      connected = true;
      clearTimeout(deadline);
      backend.clients.add(client);
      client.setKeepAlive(true, keepAliveMs);
      upstream.setKeepAlive(true, keepAliveMs);
      for (const chunk of sent) upstream.write(chunk);
      client.on('data', listen);
      conversations.follow(client, upstream);
      client.pipe(upstream);
      upstream.pipe(client);
      // Under load a check may fail that opens a connection of its own, while those that are open are served.
      upstream.on('data', () => backend.silence.heard());
      upstream.once('data', answered);
    });
    upstream.on('error', (error) => {
      logger.debug({ backend: backend.name, error: error.message }, 'backend connection failed');
      if (!connected) eject(backend, `connect: ${error.message}`);
      else if (!greeting) client.resetAndDestroy();
    });
    upstream.once('close', () => {
      clearTimeout(deadline);
      balancer.closed(backend.name);
      backend.clients.delete(client);
      client.off('close', abandon);
      if (connected && !greeting) {
        client.destroySoon();
        return;
      }
      const said = greeting;
      answered();
      client.unpipe(upstream);
      if (!client.destroyed) forward(client, tried.add(backend.name), said);
    });
  }

  function eject(backend: Backend, reason: string): void {
    if (balancer.setHealthy(backend.name, false)) logger.warn({ backend: backend.name, reason }, 'backend ejected');
    else if (backend.reason === undefined)
      logger.info({ backend: backend.name, reason }, 'backend is not ready yet, will be asked again');
    backend.reason = reason;
  }

  /** The kernel closes the connections of a process that was killed only when it has freed its memory. */
  function ended(backend: Backend): void {
    eject(backend, 'its process has ended');
    for (const client of backend.clients) client.resetAndDestroy();
  }

  function watch(backend: Backend, port: number): void {
    if (backend.lifeline?.port === port && backend.lifeline.watching) return;
    backend.lifeline?.stop();
    backend.lifeline = new LifelineWatch(backend.host, port, () => ended(backend));
  }

  function isHealthy({ name }: Backend): boolean {
    return balancer.state().some((state) => state.name === name && state.healthy);
  }

  function observe(backend: Backend, health: Health): void {
    if (news.heard(backend.name, health.state === 'ready' ? health.masters : undefined)) {
      logger.info({ masters: news.masters }, 'these are the masters now');
      useBackends();
      // It may have another name now.
      if (backends.get(backend.name) !== backend) return;
    }
    if (health.lifelinePort !== undefined) watch(backend, health.lifelinePort);
    balancer.setSlow(backend.name, health.state === 'late');
    if (health.state === 'ready') {
      backend.silence.heard();
      if (balancer.setHealthy(backend.name, true)) logger.info({ backend: backend.name }, 'backend ready');
      firstReady.resolve();
      return;
    }
    if (health.state === 'unready') {
      eject(backend, health.reason);
      backend.silence.heard();
      return;
    }
    const nowMs = performance.now();
    const silentMs = backend.silence.unanswered(nowMs);
    const isGone = silentMs >= unresponsiveMs;
    if (silentMs >= unresponsiveMs / 2) backend.silentAtMs = nowMs;
    if (isGone || health.state === 'unreachable' || !isHealthy(backend)) eject(backend, health.reason);
    if (!isGone || backend.clients.size === 0) return;
    // With nowhere to go a client is better off waiting: a master that is only slow would have all of them back at once.
    const isSteady = (other: Backend) => isHealthy(other) && nowMs - (other.silentAtMs ?? -Infinity) >= unresponsiveMs;
    if (![...backends.values()].some(isSteady)) return;
    logger.warn({ backend: backend.name, connections: backend.clients.size }, 'backend silent; connections closed');
    for (const client of backend.clients) client.resetAndDestroy();
  }

  const stopChecks = new Map<string, () => void>();
  function useBackends(): void {
    const wanted = mergeBackends(news.masters, configured);
    const next = wanted.map(({ name, address }) => ({ name, ...parseAddress(address) }));
    for (const [name, { host, port }] of backends) {
      if (next.some((one) => one.name === name && one.host === host && one.port === port)) continue;
      stopChecks.get(name)?.();
      stopChecks.delete(name);
      backends.delete(name);
      news.heard(name, undefined);
    }
    balancer.setNames([...backends.keys()]);
    const spare = wanted.filter((target) => target.spare).map(({ name }) => name);
    balancer.setNames(
      next.map(({ name }) => name),
      new Set(spare),
    );
    for (const one of next) {
      if (backends.has(one.name)) continue;
      const backend: Backend = { ...one, clients: new Set(), silence: new Silence() };
      backends.set(one.name, backend);
      const check = startHealthCheck({
        host: backend.host,
        port: backend.port,
        certificates,
        intervalMs: config.checkIntervalMs ?? defaultCheckIntervalMs,
        timeoutMs: config.checkTimeoutMs ?? defaultCheckTimeoutMs,
        onResult: (health) => observe(backend, health),
      });
      stopChecks.set(one.name, () => {
        check();
        backend.lifeline?.stop();
      });
    }
  }
  const setBackends = (wanted: LoadBalancerConfig['backends']): void => {
    if (wanted.length === 0) throw new RangeError('load balancer: no backend is configured');
    for (const { address } of wanted) parseAddress(address);
    configured = wanted;
    useBackends();
  };
  setBackends(config.backends);
  const stopKeeping = keepCertificates({
    identities: [config.tls],
    masters: () => [...backends.values()].map(({ host, port }) => `${host.includes(':') ? `[${host}]` : host}:${port}`),
    logger,
  });
  const stopAsking = () => {
    forgetCertificates();
    stopKeeping();
    for (const stop of stopChecks.values()) stop();
  };
  try {
    if (endPredecessor) await Promise.race([firstReady.promise, delay(readyTimeoutMs)]);
    await takeAddress(server, listen, endPredecessor);
  } catch (error) {
    stopAsking();
    throw error;
  }
  server.on('error', (error) => logger.error({ error: error.message }, 'listener failed'));
  const { port } = server.address() as AddressInfo;
  logger.info({ listen: `${listen.host}:${port}`, backends: config.backends }, 'load balancer started');

  return {
    host: listen.host,
    port,
    state: () => balancer.state(),
    setBackends,
    async finish() {
      server.close();
      await conversations.finish(finishTimeoutMs);
    },
    async close() {
      stopAsking();
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      conversations.cut();
      await closed;
    },
  };
}
