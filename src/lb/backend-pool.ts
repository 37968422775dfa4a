/** Tracks the masters behind the load balancer and their health, and decides when their clients must move. */
import type { Socket } from 'node:net';
import { LifelineWatch } from '../lib/cluster-protocol/lifeline.ts';
import type { Logger } from '../lib/logger.ts';
import type { ReloadingCertificates } from '../lib/tls/reloading-certificates.ts';
import { Balancer } from './balancer.ts';
import type { LoadBalancerConfig } from './config.ts';
import { type Health, startHealthCheck } from './health-check.ts';
import { MasterNews } from './master-news.ts';
import { mergeBackends } from './merge-backends.ts';
import { type HostAndPort, parseAddress } from './parse-address.ts';
import { Silence } from './silence.ts';

const defaultCheckTimeoutMs = 500;
const defaultCheckIntervalMs = 200;
/**
 * A backend that is silent or unready for this long loses its connections, if another backend is stable enough to take
 * them.
 */
const defaultUnresponsiveMs = 5_000;

export interface Backend extends HostAndPort {
  readonly name: string;
  /** Client sockets that this backend serves. */
  readonly clients: Set<Socket>;
  readonly silence: Silence;
  /** The last time at which the backend had been silent for at least half of `unresponsiveMs`. */
  silentAtMs?: number;
  /** The time of the first "not ready" response since the backend was last ready. */
  unreadySinceMs?: number | undefined;
  /** The time of the first "ready" response since the backend was added or last ejected. Undefined until then. */
  readySinceMs?: number | undefined;
  lifeline?: LifelineWatch;
  stopCheck?: () => void;
  /** The reason for the backend's last ejection. */
  reason?: string;
}

export class BackendPool {
  readonly balancer: Balancer;
  readonly #config: LoadBalancerConfig;
  readonly #certificates: ReloadingCertificates;
  readonly #logger: Logger;
  readonly #news: MasterNews;
  readonly #backends = new Map<string, Backend>();
  readonly #firstReady = Promise.withResolvers<void>();
  readonly #unresponsiveMs: number;
  #configured: LoadBalancerConfig['backends'] = [];

  /**
   * Health checks do not start until {@link configure} is called.
   * @throws RangeError if the list of backends is empty or names a backend twice
   */
  constructor(config: LoadBalancerConfig, certificates: ReloadingCertificates, logger: Logger) {
    this.balancer = new Balancer(config.backends.map((backend) => backend.name));
    this.#config = config;
    this.#certificates = certificates;
    this.#logger = logger;
    this.#news = new MasterNews(config.mastersFile, logger);
    this.#unresponsiveMs = config.unresponsiveMs ?? defaultUnresponsiveMs;
  }

  /** Resolves when the first backend is ready. */
  get firstReady(): Promise<void> {
    return this.#firstReady.promise;
  }

  addresses(): string[] {
    return [...this.#backends.values()].map(({ host, port }) => `${host.includes(':') ? `[${host}]` : host}:${port}`);
  }

  /** @throws RangeError if the list is empty or has a malformed address */
  configure(backends: LoadBalancerConfig['backends']): void {
    if (backends.length === 0) throw new RangeError('load balancer: no backend is configured');
    for (const { address } of backends) parseAddress(address);
    this.#configured = backends;
    this.#updateBackends();
  }

  /** Returns the best backend that is not in `tried`. */
  choose(tried: ReadonlySet<string>): Backend | undefined {
    const name = this.balancer.choose(tried);
    return name === undefined ? undefined : this.#backends.get(name);
  }

  eject(backend: Backend, reason: string): void {
    const about = { backend: backend.name, reason };
    if (this.balancer.setHealthy(backend.name, false)) this.#logger.warn(about, 'backend ejected');
    else if (backend.reason === undefined) this.#logger.info(about, 'backend is not ready yet, will be checked again');
    backend.reason = reason;
    backend.readySinceMs = undefined;
  }

  stopChecks(): void {
    for (const backend of this.#backends.values()) stopChecking(backend);
  }

  #updateBackends(): void {
    const wanted = mergeBackends(this.#news.masters, this.#configured);
    const next = wanted.map(({ name, address }) => ({ name, ...parseAddress(address) }));
    for (const [name, backend] of this.#backends) {
      if (next.some((one) => one.name === name && one.host === backend.host && one.port === backend.port)) continue;
      stopChecking(backend);
      this.#backends.delete(name);
      this.#news.heard(name, undefined);
    }
    // This first call drops the removed backends, so a backend whose address changed starts as unhealthy.
    this.balancer.setNames([...this.#backends.keys()]);
    const spare = wanted.filter((target) => target.spare).map(({ name }) => name);
    this.balancer.setNames(
      next.map(({ name }) => name),
      new Set(spare),
    );
    for (const one of next) if (!this.#backends.has(one.name)) this.#add(one);
  }

  #add(place: HostAndPort & { readonly name: string }): void {
    const backend: Backend = { ...place, clients: new Set(), silence: new Silence() };
    this.#backends.set(backend.name, backend);
    backend.stopCheck = startHealthCheck({
      host: backend.host,
      port: backend.port,
      certificates: this.#certificates,
      intervalMs: this.#config.checkIntervalMs ?? defaultCheckIntervalMs,
      timeoutMs: this.#config.checkTimeoutMs ?? defaultCheckTimeoutMs,
      onResult: (health) => this.#observe(backend, health),
    });
  }

  #observe(backend: Backend, health: Health): void {
    if (this.#news.heard(backend.name, health.state === 'ready' ? health.masters : undefined)) {
      this.#logger.info({ masters: this.#news.masters }, 'the list of masters has changed');
      this.#updateBackends();
      // The update may have replaced or removed this backend.
      if (this.#backends.get(backend.name) !== backend) return;
    }
    if (health.lifelinePort !== undefined) this.#watchLifeline(backend, health.lifelinePort);
    this.balancer.setSlow(backend.name, health.state === 'late');
    if (health.state === 'ready') this.#onReady(backend);
    else if (health.state === 'unready') this.#onUnready(backend, health);
    else this.#onUnanswered(backend, health);
  }

  #onReady(backend: Backend): void {
    backend.silence.heard();
    backend.unreadySinceMs = undefined;
    backend.readySinceMs ??= performance.now();
    if (this.balancer.setHealthy(backend.name, true)) this.#logger.info({ backend: backend.name }, 'backend ready');
    this.#firstReady.resolve();
  }

  /**
   * Ejects the backend, and closes its connections if it stays unready while another backend is ready. Such a master is
   * probably partitioned, and one that runs an older version of Trimast keeps its watches open in that state.
   */
  #onUnready(backend: Backend, { reason }: Health): void {
    this.eject(backend, reason);
    backend.silence.heard();
    const nowMs = performance.now();
    backend.unreadySinceMs ??= nowMs;
    if (nowMs - backend.unreadySinceMs < this.#unresponsiveMs) return;
    // Another backend must have been ready for a while. When a lost quorum returns, the masters become ready within
    // moments of each other, and no client needs to move.
    const isSteady = ({ readySinceMs = nowMs }: Backend) => nowMs - readySinceMs >= this.#unresponsiveMs / 2;
    this.#moveClients(backend, isSteady, 'backend not ready; connections closed');
  }

  #onUnanswered(backend: Backend, { state, reason }: Health): void {
    const nowMs = performance.now();
    const silentMs = backend.silence.unanswered(nowMs);
    const isGone = silentMs >= this.#unresponsiveMs;
    if (silentMs >= this.#unresponsiveMs / 2) backend.silentAtMs = nowMs;
    if (isGone || state === 'unreachable' || !this.#isHealthy(backend)) this.eject(backend, reason);
    if (!isGone) return;
    const isSteady = (other: Backend) =>
      this.#isHealthy(other) && nowMs - (other.silentAtMs ?? -Infinity) >= this.#unresponsiveMs;
    this.#moveClients(backend, isSteady, 'backend silent; connections closed');
  }

  /**
   * Resets the backend's client connections, but only if some backend satisfies `isSteady`. Otherwise the clients would
   * have no better master to reconnect to.
   */
  #moveClients(backend: Backend, isSteady: (other: Backend) => boolean, message: string): void {
    if (backend.clients.size === 0 || ![...this.#backends.values()].some(isSteady)) return;
    this.#logger.warn({ backend: backend.name, connections: backend.clients.size }, message);
    resetClients(backend);
  }

  /**
   * Watches the master's lifeline, an idle connection that breaks as soon as its process is killed. The kernel closes
   * the master's other connections only after freeing its memory.
   */
  #watchLifeline(backend: Backend, port: number): void {
    if (backend.lifeline?.port === port && backend.lifeline.watching) return;
    backend.lifeline?.stop();
    backend.lifeline = new LifelineWatch(backend.host, port, () => {
      this.eject(backend, "the master's process has exited");
      resetClients(backend);
    });
  }

  #isHealthy({ name }: Backend): boolean {
    return this.balancer.state().some((state) => state.name === name && state.healthy);
  }
}

function stopChecking(backend: Backend): void {
  backend.stopCheck?.();
  backend.lifeline?.stop();
}

function resetClients(backend: Backend): void {
  for (const client of backend.clients) client.resetAndDestroy();
}
