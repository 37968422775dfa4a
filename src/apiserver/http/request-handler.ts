/**
 * Authenticates, audits, measures and traces a request, applies impersonation, and passes it to the router. Dashboard
 * and registry requests go to their own handlers.
 */

import { randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { ApiError } from '../../api/status.ts';
import type { AuditTrail } from '../audit/index.ts';
import { takeAuthorization } from '../authentication/bearer-protocol.ts';
import { anonymousUser } from '../authentication/index.ts';
import { RevokedError } from '../authentication/revocations.ts';
import { type Caller, Dashboard } from '../dashboard/index.ts';
import { Gate } from '../gate/index.ts';
import { callerKnown } from '../metrics/caller-metrics.ts';
import { authenticated, beginRequest, notAuthenticated } from '../metrics/request-metrics.ts';
import { sandboxPolicy } from '../proxy/confine.ts';
import { fromStoreError } from '../store-errors.ts';
import type { HttpRequest, HttpResponse } from '../streaming-types.ts';
import type { RequestContext, UserInfo } from '../types.ts';
import { certificateOf, connectionOf } from './caller-certificate.ts';
import { Exchange } from './exchange.ts';
import { impersonate } from './impersonation.ts';
import { isFromLocalProxy } from './local-proxy.ts';
import { expectRegistryCaller } from './registry-callers.ts';
import { isLongRunning, parseRequestInfo, type RequestInfo, type ResourceRequestInfo } from './request-info.ts';
import type { Router } from './router.ts';
import type { ApiServerOptions, ImageRegistry } from './server.ts';

/** The user for audit events of requests that could not be authenticated. */
const nobody: UserInfo = { name: '', groups: [] };
const switchingProtocols = 101;
const internalError = 500;

/**
 * The path at which a node leaves the cluster, which revokes its certificate. If the node retries the request because
 * the response was lost, it still gets a success response.
 */
const leavePath = '/trimast/leave';

type HandlerOptions = Pick<
  ApiServerOptions,
  'api' | 'logger' | 'tracer' | 'gate' | 'auditor' | 'dashboard' | 'registry'
>;

export class RequestHandler {
  readonly #options: HandlerOptions;
  readonly #router: Router;
  readonly #gate: Gate;

  constructor(options: HandlerOptions, router: Router) {
    this.#options = options;
    this.#router = router;
    this.#gate = options.gate ?? new Gate({ auditor: options.auditor });
  }

  async serve(request: HttpRequest, response: HttpResponse): Promise<void> {
    (response as ServerResponse).setHeader('audit-id', auditId(request));
    const url = urlOf(request);
    const { registry } = this.#options;
    if (url && registry?.owns(url.pathname)) return this.#serveRegistry(registry, request, response, url);
    const exchange = new Exchange(request, response, url ?? new URL('https://unknown/'), anonymousUser);
    try {
      const info = url && infoOf(request, url);
      if (info && !(info instanceof ApiError)) this.#observe(exchange, info);
      const { dashboard } = this.#options;
      if (dashboard && url && Dashboard.owns(url.pathname)) return await this.#serveDashboard(dashboard, exchange);
      // Sandboxes the response if it goes to a browser, because nodes and aggregated API servers choose the content
      // type of logs and OpenAPI documents.
      if (request.headers['sec-fetch-dest'] !== undefined)
        (response as ServerResponse).setHeader('content-security-policy', sandboxPolicy);
      const caller = await this.#authenticate(request).catch((error: unknown) => {
        if (info && !(info instanceof ApiError)) this.#audit(exchange, info, nobody, nobody);
        throw error;
      });
      if (!info) throw new ApiError('BadRequest', 'the request path is not a valid URL');
      if (info instanceof ApiError) throw info;
      const user = await impersonate(request.rawHeaders, caller, this.#options.api.authorizer, info).catch(
        (error: unknown) => {
          this.#audit(exchange, info, caller, caller);
          throw error;
        },
      );
      exchange.context = { ...exchange.context, user };
      this.#audit(exchange, info, caller, user);
      await this.#router.answer(exchange, info);
    } catch (error) {
      if (error instanceof RevokedError && url?.pathname === leavePath)
        return exchange.sendJson(200, { done: true, pods: [], unmanaged: [] });
      await this.#fail(exchange, error);
    }
  }

  #serveRegistry(registry: ImageRegistry, request: HttpRequest, response: HttpResponse, url: URL): Promise<void> {
    let caller = anonymousUser;
    expectRegistryCaller(request, (user) => {
      caller = user;
      this.#gate.admit(withCredential(user), connectionOf(request));
    });
    this.#auditAtEnd(request, response, url, () => caller);
    return registry.answer(request, response);
  }

  /**
   * Serves a dashboard request. A request whose caller is identified goes through priority and fairness and is audited.
   * Other requests are audited unless they are a GET or HEAD, so sign-ins are audited and static files are not.
   */
  async #serveDashboard(dashboard: Dashboard, exchange: Exchange): Promise<void> {
    const { request, response, url, signal } = exchange;
    let caller = request.method === 'GET' || request.method === 'HEAD' ? undefined : anonymousUser;
    let admission: { release(): void } | undefined;
    this.#auditAtEnd(request, response, url, () => caller);
    const identify = async () => {
      caller = nobody;
      const identified = await this.#identify(request);
      caller = identified.user;
      admission ??= await this.#gate.fairness?.admit(caller, pathInfo(request, url), () => 1, signal);
      return identified;
    };
    try {
      await dashboard.answer(exchange, identify, (asked, answer) => this.serve(asked, answer));
    } finally {
      admission?.release();
    }
  }

  /**
   * Audits a request when its response closes, for routes that authenticate the caller themselves. Bodies and queries
   * are omitted, because they may contain credentials.
   */
  #auditAtEnd(request: HttpRequest, response: HttpResponse, url: URL, callerOf: () => UserInfo | undefined): void {
    if (!this.#gate.auditor) return;
    const answer = response as ServerResponse;
    const id = String(answer.getHeader('audit-id'));
    const source = request.socket?.remoteAddress;
    answer.once('close', () => {
      const caller = callerOf();
      const info = pathInfo(request, url);
      if (caller) this.#trailOf(request, id, info, caller, caller, info.path, source)?.end(answer.statusCode);
    });
  }

  /**
   * Runs a single-object operation that did not arrive as an HTTP request, with the same authentication, impersonation,
   * fairness, auditing and metrics. `caller` supplies the headers and the connection.
   *
   * @throws ApiError
   */
  async perform<T>(
    caller: HttpRequest,
    { info, signal, warn, dryRun }: KnownRequest,
    work: (context: RequestContext, trail: AuditTrail | undefined) => Promise<T>,
  ): Promise<T> {
    const { api, tracer } = this.#options;
    const record = beginRequest(api, info, false, dryRun ? 'All' : '');
    const span = tracer?.begin(spanName(info), caller.headers.traceparent as string | undefined);
    const id = auditId(caller);
    const elsewhere = { ms: 0 };
    let trail: AuditTrail | undefined;
    let code = info.verb === 'create' ? 201 : 200;
    try {
      const asking = await this.#authenticate(caller).catch((error: unknown) => {
        trail = this.#trailOf(caller, id, info, nobody, nobody, info.path);
        throw error;
      });
      const user = await impersonate(caller.rawHeaders, asking, api.authorizer, info).catch((error: unknown) => {
        trail = this.#trailOf(caller, id, info, asking, asking, info.path);
        throw error;
      });
      trail = this.#trailOf(caller, id, info, asking, user, info.path);
      const audited = trail;
      const annotate = audited && ((key: string, value: string) => audited.annotate(key, value));
      const context: RequestContext = { user, signal, warn, elsewhere, annotate };
      return await this.#router.perform(context, info, () => work(context, audited));
    } catch (error) {
      const told = this.#toApiError(error, info.path);
      code = told.code;
      trail?.responseBody(code, {
        bytes: Buffer.from(JSON.stringify(told.toStatus())),
        contentType: 'application/json',
      });
      throw told;
    } finally {
      trail?.end(code);
      span?.end({ 'http.request.method': 'POST', 'url.path': info.path, 'audit-id': id }, code);
      record.end(code, undefined, elsewhere.ms);
    }
  }

  /**
   * Authenticates, audits and routes an upgrade request. Resolves when the connection has closed.
   *
   * @throws ApiError, before any part of the response is written
   */
  async upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
    const url = urlOf(request);
    const info = url && infoOf(request, url);
    let caller = nobody;
    let trail: AuditTrail | undefined;
    let isAdmitted = false;
    try {
      caller = await this.#authenticate(request);
      if (!url || !info) throw new ApiError('BadRequest', 'the request path is not a valid URL');
      if (info instanceof ApiError) throw info;
      const user = await impersonate(request.rawHeaders, caller, this.#options.api.authorizer, info);
      isAdmitted = true;
      trail = this.#trailOf(request, auditId(request), info, caller, user);
      const starting = async () => {
        await trail?.opened(switchingProtocols);
        // Syncing the audit log may take seconds. The command must not start if the client disconnected or was revoked
        // meanwhile.
        if (socket.destroyed) throw new ApiError('BadRequest', 'the connection was closed before the stream started');
      };
      await this.#router.upgrade({ request, socket, head, url, info, user, starting });
      trail?.end(switchingProtocols);
    } catch (error) {
      if (!isAdmitted && info && !(info instanceof ApiError))
        trail = this.#trailOf(request, auditId(request), info, caller, caller);
      trail?.end(error instanceof ApiError ? error.code : internalError);
      throw error;
    }
  }

  /** Records the request's metrics and span when the response finishes or the client disconnects. */
  #observe(exchange: Exchange, info: RequestInfo): void {
    const { api, logger } = this.#options;
    const response = exchange.response as ServerResponse;
    const record = beginRequest(api, info, isLongRunning(info), exchange.query.get('dryRun') ?? '');
    const startedMs = performance.now();
    const span = this.#options.tracer?.begin(spanName(info), exchange.header('traceparent'));
    response.once('close', () => {
      span?.end(
        {
          'http.request.method': exchange.request.method ?? '',
          'url.path': exchange.url.pathname,
          'audit-id': String(response.getHeader('audit-id')),
        },
        response.statusCode,
      );
      const length = response.getHeader('content-length');
      const elsewhereMs = exchange.context.elsewhere?.ms ?? 0;
      record.end(response.statusCode, length === undefined ? undefined : Number(length), elsewhereMs);
      if (!logger.isLevelEnabled('debug')) return;
      const { method } = exchange.request;
      const ms = Math.round(performance.now() - startedMs);
      const user = exchange.context.user.name;
      const auditId = response.getHeader('audit-id');
      const about = { auditId, method, path: exchange.url.pathname, user, code: response.statusCode, ms };
      logger.debug(about, 'request');
    });
  }

  #audit(exchange: Exchange, info: RequestInfo, caller: UserInfo, user: UserInfo): void {
    const { request } = exchange;
    const response = exchange.response as ServerResponse;
    const trail = this.#trailOf(request, String(response.getHeader('audit-id')), info, caller, user);
    if (!trail) return;
    exchange.audit = trail;
    exchange.context = { ...exchange.context, annotate: (key, value) => trail.annotate(key, value) };
    response.once('close', () => trail.end(response.statusCode));
    if (isLongRunning(info)) auditStart(response, info, trail);
  }

  #trailOf(
    request: HttpRequest,
    auditId: string,
    info: RequestInfo,
    caller: UserInfo,
    user: UserInfo,
    requestUri = request.url ?? '/',
    source?: string,
  ): AuditTrail | undefined {
    const { auditor } = this.#gate;
    if (!auditor) return undefined;
    const address = source ?? request.socket?.remoteAddress;
    return auditor.begin({
      auditId,
      info,
      requestUri,
      caller,
      impersonated: user === caller ? undefined : user,
      // A dual-stack socket reports an IPv4 address as `::ffff:10.0.0.1`.
      sourceIps: address ? [address.replace(/^::ffff:/, '')] : [],
      userAgent: request.headers['user-agent'],
    });
  }

  async #authenticate(request: HttpRequest): Promise<UserInfo> {
    const { user } = await this.#identify(request);
    this.#options.api.authenticator.requireCredentials(user, () => urlOf(request)?.pathname ?? '');
    return user;
  }

  /**
   * Authenticates the caller and checks for revocation. A dashboard session takes precedence over a client certificate
   * that the browser also presents.
   */
  async #identify(request: HttpRequest): Promise<Caller> {
    const { api, dashboard } = this.#options;
    try {
      const inCookie = dashboard?.sessions.take(request.headers);
      const session = inCookie && !isFromLocalProxy(request) ? inCookie : undefined;
      const given = session ? undefined : takeAuthorization(request.headers);
      const certificate = session ? undefined : certificateOf(request);
      const token = session && 'token' in session.holder ? session.holder.token : undefined;
      const user =
        session && 'user' in session.holder
          ? withCredential(session.holder.user)
          : await api.authenticator.authenticate(certificate, token === undefined ? given : `Bearer ${token}`);
      this.#gate.admit(user, connectionOf(request));
      authenticated.add();
      callerKnown(user.name);
      return { user, session, token: certificate ? undefined : given?.replace(/^bearer +/i, '') };
    } catch (error) {
      notAuthenticated.add();
      throw error;
    }
  }

  async #fail(exchange: Exchange, error: unknown): Promise<void> {
    if (exchange.finished) return;
    // Drains the unread body, so that it does not block the connection.
    (exchange.request as IncomingMessage).resume();
    return exchange.fail(this.#toApiError(error, exchange.url.pathname));
  }

  /** Converts an error to the ApiError for the client, and logs unexpected ones. */
  #toApiError(error: unknown, url: string): ApiError {
    const told = fromStoreError(error);
    if (told instanceof ApiError) return told;
    this.#options.logger.error({ err: error, url }, 'internal error');
    const message = error instanceof Error ? error.message : String(error);
    return new ApiError('InternalError', `Internal error occurred: ${message}`);
  }
}

/** A request that did not arrive as a REST call, described as if it had. */
export interface KnownRequest {
  /** The verb and the single target object, with the equivalent REST path. */
  readonly info: ResourceRequestInfo;
  readonly signal: AbortSignal;
  readonly warn: (message: string) => void;
  readonly dryRun: boolean;
}

/**
 * Audits the start of a long-running response when its headers are flushed. Logs, proxies and aggregated watches write
 * to the response themselves, and flush the headers when they start to stream.
 */
function auditStart(response: ServerResponse, { verb }: RequestInfo, trail: AuditTrail): void {
  const flushHeaders = response.flushHeaders?.bind(response);
  response.flushHeaders = () => {
    // The start of a watch is recorded without syncing the audit log, because watches are too frequent. The start of
    // any other stream is synced.
    if (verb === 'watch') trail.started(response.statusCode);
    else void trail.opened(response.statusCode);
    flushHeaders?.();
  };
}

/** Returns a parse error instead of throwing it, so that it is reported only after authentication. */
function infoOf(request: HttpRequest, url: URL): RequestInfo | ApiError {
  try {
    return parseRequestInfo(request.method ?? 'GET', url.pathname, url.searchParams);
  } catch (error) {
    if (error instanceof ApiError) return error;
    throw error;
  }
}

function pathInfo({ method = 'GET' }: HttpRequest, { pathname }: URL): RequestInfo {
  return { kind: 'other', verb: method.toLowerCase(), path: pathname };
}

/**
 * Gives a user without a credential one with issue time 0, so that any revocation of the name applies. Sessions and
 * registry tokens that earlier releases issued lack the certificate's issue time.
 */
function withCredential(user: UserInfo): UserInfo {
  return user.credential ? user : { ...user, credential: { holder: user.name, issuedMs: 0 } };
}

function spanName(info: RequestInfo): string {
  const what = info.kind === 'resource' ? info.resource.resource : info.path.split('/')[1];
  return `${info.verb.toUpperCase()} ${what}`;
}

function urlOf(request: HttpRequest): URL | undefined {
  // Prepends a dummy host, which the URL parser needs. This also makes `//x` a path instead of a host.
  const path = request.url ?? '/';
  return path.startsWith('/') ? (URL.parse(`https://host${path}`) ?? undefined) : undefined;
}

/** Returns the client's audit ID if it is well formed, otherwise a new one. */
function auditId(request: HttpRequest): string {
  const given = request.headers['audit-id'];
  return typeof given === 'string' && /^[\w.-]{1,64}$/.test(given) ? given : randomUUID();
}
