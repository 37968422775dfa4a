/**
 * A client that spreads requests over all masters round-robin, and fails over when a master is down. It finds the
 * masters in the Service `default/kubernetes`. If it may not read that Service or cannot reach them, it uses the
 * kubeconfig's server.
 *
 * A master that is silent while another one responds counts as down, and its watches fail. If a master is down or
 * unavailable, a read is retried on another. A write is retried only if it cannot have arrived; otherwise it fails,
 * because it may have been applied.
 */
import type { EndpointSlice } from '../api/generated/types/discovery-v1.ts';
import { ApiError } from '../api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../api/types.ts';
import { createEach } from './create-each.ts';
import { type Creation, createMany, createStreamOf, messageOf } from './create-many.ts';
import { HttpClient, type HttpClientOptions, watchRequest } from './http-client.ts';
import { maxSockets } from './https-transport.ts';
import type { ClusterAccess } from './kubeconfig.ts';
import { Liveness } from './liveness.ts';
import { isTunnelFailure } from './proxy-agent.ts';
import type {
  ApiClient,
  DeleteOptions,
  GetOptions,
  ListOptions,
  ListResult,
  ObjectKey,
  PatchOptions,
  PatchType,
  WatchEvent,
} from './types.ts';

/** Every master's certificate includes this name. */
const serverName = 'kubernetes';
/** A master that was unreachable or unavailable is avoided for this long. */
const restMs = 2_000;
/** A silent master is avoided for longer, because every request to it wastes seconds. */
const silentSkipMs = 15_000;
const probeTimeoutMs = 3_000;
const secondProbeTimeoutMs = 1_000;
/**
 * A failure of these system calls means that no connection was established. The error code does not tell: an
 * established connection can also fail with ETIMEDOUT or EHOSTUNREACH.
 */
const connectingCalls = new Set(['getaddrinfo', 'connect']);

interface Server {
  readonly client: HttpClient;
  readonly liveness: Liveness;
  skipUntilMs: number;
  /** Whether the leader has marked this master's endpoint as not ready. */
  isWithdrawn: boolean;
}

export class MastersClient implements ApiClient {
  readonly #access: ClusterAccess;
  readonly #options: HttpClientOptions;
  /** The kubeconfig's server, which is often a load balancer. */
  readonly #given: Server;
  /** Keyed by `host:port`. */
  #masters = new Map<string, Server>();
  #turn = 0;

  constructor(access: ClusterAccess, options: HttpClientOptions = {}) {
    this.#access = access;
    this.#options = options;
    this.#given = this.#serverOf(new HttpClient(access, options));
  }

  /** The masters in use, as `host:port`. Each was reachable when it was added. */
  get masters(): string[] {
    return [...this.#masters.keys()];
  }

  /**
   * Replaces the set of masters with those in `slices`, leaving out new masters that cannot be reached. Closes the
   * connections to the masters that are removed.
   */
  async follow(slices: readonly EndpointSlice[]): Promise<void> {
    const wanted = new Set(slices.flatMap(addressesOf));
    const ready = new Set(slices.map(withReadyEndpoints).flatMap(addressesOf));
    for (const [address, server] of this.#masters) server.isWithdrawn = !ready.has(address);
    const next = new Map<string, Server>();
    await Promise.all(
      [...wanted].map(async (address) => {
        const known = this.#masters.get(address);
        const server = known ?? (await this.#reach(address));
        if (!server) return;
        server.isWithdrawn = !ready.has(address);
        next.set(address, server);
      }),
    );
    for (const [address, { client }] of this.#masters) if (!next.has(address)) client.close();
    this.#masters = next;
  }

  async #reach(address: string): Promise<Server | undefined> {
    const client = new HttpClient({ ...this.#access, server: `https://${address}`, serverName }, this.#options);
    try {
      await client.transport.send({ method: 'GET', path: '/readyz', timeoutMs: probeTimeoutMs });
      return this.#serverOf(client);
    } catch (error) {
      // The master is reachable, but not ready at the moment.
      if (error instanceof ApiError && error.code === 500) return this.#serverOf(client, performance.now() + restMs);
      client.close();
      return undefined;
    }
  }

  #serverOf(client: HttpClient, skipUntilMs = 0): Server {
    const liveness = new Liveness(() => this.#isDead(server));
    const server: Server = { client, liveness, skipUntilMs, isWithdrawn: false };
    return server;
  }

  /**
   * A master counts as dead only if another one responds. Otherwise the fault may be local or all masters may be
   * overloaded, so it is better to wait.
   */
  async #isDead(server: Server): Promise<boolean> {
    const others = [...this.#masters.values()].filter((other) => other !== server);
    if (others.length === 0 || (await responds(server))) return false;
    const probes = others.map(async (other) => (await responds(other)) || Promise.reject());
    if (!(await Promise.any(probes).catch(() => false))) return false;
    // The first probe may have timed out because this process or its network stalled.
    if (await responds(server, secondProbeTimeoutMs)) return false;
    server.skipUntilMs = performance.now() + silentSkipMs;
    return true;
  }

  close(): void {
    for (const { client, liveness } of [this.#given, ...this.#masters.values()]) {
      liveness.stop();
      client.close();
    }
  }

  get<T extends TypedObject>(resource: GroupVersionResource, key: ObjectKey, options?: GetOptions): Promise<T> {
    return this.#ask(true, (client) => client.get<T>(resource, key, options));
  }

  list<T extends TypedObject>(resource: GroupVersionResource, options?: ListOptions): Promise<ListResult<T>> {
    return this.#ask(true, (client) => client.list<T>(resource, options));
  }

  /** Watches on one master, without failover. When the watch closes, the caller must resume from the last revision. */
  async *watch<T extends TypedObject>(
    resource: GroupVersionResource,
    options: ListOptions,
  ): AsyncIterable<WatchEvent<T>> {
    const server = this.#next([]);
    const dead = new AbortController();
    const stopWaiting = server.liveness.wait(() => dead.abort());
    const signal = options.signal ? AbortSignal.any([options.signal, dead.signal]) : dead.signal;
    const events = server.client.watch<T>(resource, { ...options, signal });
    try {
      for await (const event of events) {
        server.liveness.heard();
        yield event;
      }
      if (dead.signal.aborted && !options.signal?.aborted) throw silenceOf(server);
    } catch (error) {
      if (isGone(error)) this.#rest(server);
      throw error;
    } finally {
      stopWaiting();
    }
  }

  /** Opens a watch and closes it at once. @throws ApiError if the server refuses it */
  protected async checkWatch(resource: GroupVersionResource, options: ListOptions): Promise<void> {
    const response = await this.#ask(true, ({ transport }) => transport.stream(watchRequest(resource, options)));
    response.on('error', () => undefined).destroy();
  }

  create<T extends TypedObject>(resource: GroupVersionResource, object: T): Promise<T> {
    return this.#ask(false, (client) => client.create(resource, object));
  }

  createCopies<T extends TypedObject>(
    resource: GroupVersionResource,
    object: T,
    count: number,
  ): Promise<PromiseSettledResult<T>[]> {
    return createEach(() => this.create(resource, object), count);
  }

  /**
   * Creates objects of one kind, and returns a separate result for each, in input order. It uses a bulk stream, which
   * is cheaper, and falls back to individual creates where that is not possible.
   */
  async createMany(resource: GroupVersionResource, objects: readonly TypedObject[]): Promise<Creation[]> {
    // The bulk stream connects directly, so it would bypass a proxy.
    let stream = objects[0] && !this.#access.proxyUrl ? createStreamOf(resource, objects[0]) : undefined;
    const created: Creation[] = [];
    while (created.length < objects.length) {
      const rest = objects.slice(created.length);
      const next = rest.slice(0, maxSockets);
      const fits = stream ? next.findIndex((object) => messageOf(stream!, object)) : -1;
      if (fits !== 0) {
        created.push(...(await this.#createEach(resource, fits < 0 ? next : next.slice(0, fits))));
        continue;
      }
      try {
        const ask = ({ transport }: HttpClient) => createMany(transport.access, stream!, rest, transport.userAgent);
        const first = await this.#ask(false, ask);
        if (first) created.push(...first);
        else stream = undefined;
      } catch (reason) {
        created.push(...rest.map(() => ({ status: 'rejected', reason }) as const));
      }
    }
    return created;
  }

  #createEach(resource: GroupVersionResource, objects: readonly TypedObject[]): Promise<Creation[]> {
    return Promise.allSettled(
      objects.map(async (object) => {
        const {
          name = '',
          namespace,
          uid = '',
          resourceVersion = '',
        } = (await this.create(resource, object)).metadata!;
        return { name, namespace, uid, resourceVersion };
      }),
    );
  }

  update<T extends TypedObject>(resource: GroupVersionResource, object: T, subresource?: string): Promise<T> {
    return this.#ask(false, (client) => client.update(resource, object, subresource));
  }

  patch<T extends TypedObject>(
    resource: GroupVersionResource,
    key: ObjectKey,
    type: PatchType,
    patch: unknown,
    subresource?: string,
    options?: PatchOptions,
  ): Promise<T> {
    return this.#ask(false, (client) => client.patch<T>(resource, key, type, patch, subresource, options));
  }

  delete(resource: GroupVersionResource, key: ObjectKey, options?: DeleteOptions): Promise<void> {
    return this.#ask(false, (client) => client.delete(resource, key, options));
  }

  deleteCollection(resource: GroupVersionResource, options: ListOptions & DeleteOptions): Promise<void> {
    return this.#ask(false, (client) => client.deleteCollection(resource, options));
  }

  bind(pod: ObjectKey & { readonly uid?: string | undefined }, nodeName: string): Promise<void> {
    return this.#ask(false, (client) => client.bind(pod, nodeName));
  }

  evict(pod: ObjectKey & { readonly uid?: string | undefined }): Promise<void> {
    return this.#ask(false, (client) => client.evict(pod));
  }

  /** Sends a request with failover, trying each server at most once. */
  async #ask<T>(isRead: boolean, send: (client: HttpClient) => Promise<T>): Promise<T> {
    const tried: Server[] = [];
    for (;;) {
      const server = this.#next(tried);
      tried.push(server);
      try {
        const result = await (isRead ? unlessDead(server, send(server.client)) : send(server.client));
        server.liveness.heard();
        return result;
      } catch (error) {
        if (!isGone(error)) throw error;
        this.#rest(server);
        if (tried.length > this.#masters.size || !(isRead || hasNotArrived(error))) throw error;
      }
    }
  }

  /** Picks the next available master round-robin. Falls back to the kubeconfig's server, then to any untried server. */
  #next(tried: readonly Server[]): Server {
    const masters = [...this.#masters.values()];
    const from = masters.length === 0 ? 0 : this.#turn++ % masters.length;
    const inTurn = [...masters.slice(from), ...masters.slice(0, from), this.#given].filter(
      (one) => !tried.includes(one),
    );
    const nowMs = performance.now();
    return (
      inTurn.find(({ skipUntilMs, isWithdrawn }) => skipUntilMs <= nowMs && !isWithdrawn) ?? inTurn[0] ?? this.#given
    );
  }

  #rest(server: Server): void {
    server.skipUntilMs = Math.max(server.skipUntilMs, performance.now() + restMs);
  }
}

/**
 * Whether the server responds to a probe with any HTTP status. The probe uses the stream pool, so that it does not
 * queue behind slow requests.
 */
async function responds({ client }: Server, timeoutMs = probeTimeoutMs): Promise<boolean> {
  try {
    const request = { method: 'GET', path: '/livez', signal: AbortSignal.timeout(timeoutMs) };
    (await client.transport.stream(request)).on('error', () => undefined).resume();
    return true;
  } catch (error) {
    return error instanceof ApiError && error.cause === undefined;
  }
}

function unlessDead<T>(server: Server, read: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const stopWaiting = server.liveness.wait(() => reject(silenceOf(server)));
    read.finally(stopWaiting).then(resolve, reject);
  });
}

function silenceOf({ client }: Server): ApiError {
  return new ApiError('ServiceUnavailable', `the master ${client.transport.access.server} has stopped responding`);
}

export const kubernetesService = {
  resource: resources.endpointSlices,
  namespace: 'default',
  labelSelector: 'kubernetes.io/service-name=kubernetes',
} as const;

function withReadyEndpoints(slice: EndpointSlice): EndpointSlice {
  return { ...slice, endpoints: slice.endpoints?.filter(({ conditions }) => conditions?.ready !== false) };
}

function addressesOf({ endpoints = [], ports }: EndpointSlice): string[] {
  const port = ports?.find(({ name }) => name === 'https')?.port ?? ports?.[0]?.port;
  if (port === undefined) return [];
  return endpoints
    .flatMap(({ addresses }) => addresses)
    .map((host) => (host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`));
}

/** Whether the server was unreachable or is temporarily unavailable. */
function isGone(error: unknown): boolean {
  return error instanceof ApiError && error.reason === 'ServiceUnavailable';
}

function hasNotArrived(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  if (isTunnelFailure(error)) return true;
  // Node.js reports one error for each address of a host name.
  if (error instanceof AggregateError) return error.errors.length > 0 && error.errors.every(hasNotArrived);
  return connectingCalls.has(String((error as NodeJS.ErrnoException).syscall)) || hasNotArrived(error.cause);
}
