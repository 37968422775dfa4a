/**
 * Applies the concurrency limits, and routes a request to its handler: a resource, a discovery document, a health
 * check, metrics, a `/debug` or `/trimast` route, or an aggregated API server.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { ApiError } from '../../api/status.ts';
import { parseDurationMs } from '../../lib/duration.ts';
import { protobufContentType } from '../../lib/metrics/protobuf-format.ts';
import { metrics, textContentType } from '../../lib/metrics/registry.ts';
import type { RemoteService } from '../aggregation/remote-services.ts';
import { resourceNotServed } from '../errors.ts';
import type { Admission } from '../fairness/index.ts';
import { terminated } from '../metrics/request-metrics.ts';
import type { ResourceApi } from '../resource-api.ts';
import type { RequestContext, UserInfo } from '../types.ts';
import type { DocumentRoutes } from './discovery-routes.ts';
import type { Exchange } from './exchange.ts';
import { handleResource, type ResourceHandlerOptions } from './handle-resource.ts';
import { parseAccept } from './negotiate.ts';
import { isLongRunning, type RequestInfo, type ResourceRequestInfo } from './request-info.ts';
import type { ApiServerOptions } from './server.ts';
import { sendStatusz } from './statusz.ts';
import { handleUpgrade } from './upgrade.ts';

/**
 * The limit on concurrent resource requests that this server handles itself, excluding watches, pod streams and proxy
 * requests. Further requests get a 429.
 */
const maxRequestsInFlight = 1_000;
const overloadRetrySeconds = 1;
/** A list takes one priority and fairness seat per this many objects, as in Kubernetes. */
const objectsPerSeat = 100;
const maxListSeats = 10;

export interface RouterOptions
  extends Pick<
    ApiServerOptions,
    | 'api'
    | 'fairness'
    | 'aggregator'
    | 'machines'
    | 'debugStatus'
    | 'debugMasters'
    | 'debugControlPlane'
    | 'debugDoctor'
  > {
  readonly resources: ResourceHandlerOptions;
  readonly documents: DocumentRoutes;
  readonly health: DocumentRoutes;
}

/** A connection that requests a protocol upgrade. */
export interface Upgrade {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
  readonly url: URL;
  readonly info: RequestInfo;
  readonly user: UserInfo;
  /** Awaited after authorization, before a pod, a node or another server is contacted. It is not called for watches. */
  readonly starting?: (() => Promise<void> | undefined) | undefined;
}

export class Router {
  readonly #options: RouterOptions;
  #inFlight = 0;

  constructor(options: RouterOptions) {
    this.#options = options;
  }

  /**
   * Resolves when the request has been handled.
   *
   * @throws ApiError
   */
  answer(exchange: Exchange, info: RequestInfo): Promise<void> {
    if (!isLongRunning(info)) checkTimeout(exchange.query.get('timeout'));
    const widthOf = () => this.#widthOf(info, exchange.query);
    return this.#seated(exchange.context, info, widthOf, (admission) => {
      const headers = exchange.response as ServerResponse;
      if (admission) headers.setHeader('x-kubernetes-pf-flowschema-uid', admission.schemaUid);
      if (admission) headers.setHeader('x-kubernetes-pf-prioritylevel-uid', admission.levelUid);
      return this.#dispatch(exchange, info);
    });
  }

  /**
   * Runs a single-object operation under the same concurrency limits as an HTTP request.
   *
   * @throws ApiError
   */
  perform<T>(context: RequestContext, info: ResourceRequestInfo, work: () => Promise<T>): Promise<T> {
    return this.#seated(
      context,
      info,
      () => 1,
      () => this.#bounded(work),
    );
  }

  async #seated<T>(
    context: RequestContext,
    info: RequestInfo,
    widthOf: () => number,
    work: (admission?: Admission) => Promise<T>,
  ): Promise<T> {
    const { fairness } = this.#options;
    if (!fairness || isLongRunning(info)) return work();
    const admission = await fairness.admit(context.user, info, widthOf, context.signal!);
    if (context.elsewhere) context.elsewhere.ms += admission.waitedMs;
    try {
      return await work(admission);
    } finally {
      admission.release();
    }
  }

  /**
   * Resolves when the connection has closed.
   *
   * @throws ApiError, before any part of the response is written
   */
  async upgrade({ request, socket, head, url, info, user, starting }: Upgrade): Promise<void> {
    const remote = this.#remoteOf(info);
    if (remote) {
      await authorizeInfo(this.#options.api, user, info);
      await starting?.();
      return this.#options.aggregator!.handleUpgrade(remote, user, request, socket, head);
    }
    const gone = new AbortController();
    socket.once('close', () => gone.abort());
    await handleUpgrade(this.#options.resources, { user, signal: gone.signal }, url, request, socket, head, starting);
  }

  /**
   * Returns the number of priority and fairness seats that a request needs. A list takes one per hundred objects, up to
   * `maxListSeats`. Any other request takes one.
   */
  #widthOf(info: RequestInfo, query: URLSearchParams): number {
    if (info.kind !== 'resource' || info.verb !== 'list') return 1;
    const limit = Number(query.get('limit')) || Number.POSITIVE_INFINITY;
    const count = Math.min(limit, this.#options.api.count(info));
    return Math.max(1, Math.min(maxListSeats, Math.ceil(count / objectsPerSeat)));
  }

  async #dispatch(exchange: Exchange, info: RequestInfo): Promise<void> {
    const { api, resources, machines, debugStatus, debugMasters, debugControlPlane, health, documents } = this.#options;
    const remote = this.#remoteOf(info);
    if (remote) return this.#forward(exchange, info, remote);
    if (info.kind === 'resource') {
      const handle = () => handleResource(resources, exchange, info);
      return isLongRunning(info) ? handle() : this.#bounded(handle);
    }
    if (machines && info.path.startsWith('/trimast/')) return machines(exchange);
    await authorizeInfo(api, exchange.context.user, info);
    if (info.verb !== 'get') {
      throw new ApiError('MethodNotAllowed', 'the server does not allow this method on the requested resource', {});
    }
    if (info.path === '/metrics') return sendMetrics(exchange);
    if (info.path === '/statusz') return sendStatusz(exchange);
    if (info.path === '/debug/status' && debugStatus) return exchange.sendJson(200, await debugStatus());
    if (info.path === '/debug/masters' && debugMasters) return exchange.sendJson(200, await debugMasters());
    if (info.path === '/debug/control-plane' && debugControlPlane)
      return exchange.sendJson(200, await debugControlPlane());
    if (info.path === '/debug/doctor' && this.#options.debugDoctor)
      return exchange.sendJson(200, await this.#options.debugDoctor());
    const answered = health(exchange, info.path) ?? documents(exchange, info.path);
    if (!answered) throw resourceNotServed();
    return answered;
  }

  /** Returns the aggregated API server for the request, or undefined if it is served locally. */
  #remoteOf(info: RequestInfo): RemoteService | undefined {
    const { aggregator, api } = this.#options;
    if (!aggregator) return undefined;
    // This server's own resources are always served locally, even if an APIService claims them.
    if (info.kind === 'resource' && (info.resource.group === '' || api.registry.find(info.resource))) return undefined;
    const { group, version } = info.kind === 'resource' ? info.resource : groupVersionOf(info.path);
    if (group === '' || api.registry.definitions.some((one) => one.group === group && one.version === version)) {
      return undefined;
    }
    return aggregator.services.find(group, version);
  }

  async #forward(exchange: Exchange, info: RequestInfo, remote: RemoteService): Promise<void> {
    const { context, request, response, signal } = exchange;
    await authorizeInfo(this.#options.api, context.user, info);
    await this.#options.aggregator!.handle(remote, context.user, request, response, signal);
  }

  async #bounded<T>(work: () => Promise<T>): Promise<T> {
    if (this.#inFlight >= maxRequestsInFlight) {
      terminated.add();
      throw new ApiError('TooManyRequests', 'too many requests, please try again later', {
        retryAfterSeconds: overloadRetrySeconds,
      });
    }
    this.#inFlight++;
    try {
      return await work();
    } finally {
      this.#inFlight--;
    }
  }
}

async function sendMetrics(exchange: Exchange): Promise<void> {
  await metrics.refresh();
  const [wanted] = parseAccept(exchange.header('accept'));
  return wanted?.type === 'application/vnd.google.protobuf' && wanted.parameters.encoding === 'delimited'
    ? exchange.send(200, protobufContentType, Buffer.from(metrics.protobuf()))
    : exchange.send(200, textContentType, Buffer.from(metrics.text()));
}

function checkTimeout(text: string | null): void {
  if (text && parseDurationMs(text) === undefined)
    throw new ApiError('BadRequest', `invalid timeout specified in the request URL - "${text}" is not a duration`);
}

/** Parses the path `/apis/GROUP/VERSION`, or that of its OpenAPI document. */
function groupVersionOf(path: string): { readonly group: string; readonly version: string } {
  const match = /^\/(?:openapi\/v3\/)?apis\/([^/]+)\/([^/]+)\/?$/.exec(path);
  return { group: match?.[1] ?? '', version: match?.[2] ?? '' };
}

/**
 * Authorizes a request that does not pass through a verb of the ResourceApi.
 *
 * @throws ApiError Forbidden
 */
async function authorizeInfo(api: ResourceApi, user: UserInfo, info: RequestInfo): Promise<void> {
  if (info.kind === 'resource') {
    const { resource, subresource, namespace, name, verb } = info;
    return api.authorize({ user }, { resource, subresource, namespace, name }, verb);
  }
  const decision = await api.authorizer.authorize({ user, verb: info.verb, path: info.path });
  if (decision.allowed) return;
  throw new ApiError('Forbidden', `forbidden: User "${user.name}" cannot ${info.verb} path "${info.path}"`, {});
}
