/**
 * The registry API for clients such as `docker`, `skopeo`, `oras` and containerd: the OCI distribution specification
 * 1.1 below `/v2/`.
 *
 * Every master serves it on the API server's port, which reuses the cluster's existing name, certificate and load
 * balancer. Blob data streams through the master to and from the nodes that store it, so clients need to reach only
 * that name.
 *
 * A client usually authenticates with `Basic` (a password, or a token with any user name), or exchanges those
 * credentials for a `Bearer` token at `/v2/token`.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { maintenancePath } from '../../api/image-registry/reports.ts';
import { ApiError } from '../../api/status.ts';
import type { Logger } from '../../lib/logger.ts';
import type { RegistryAccess, RegistryUser } from '../access.ts';
import type { ImageCache } from '../cache/image-cache.ts';
import { isDigest } from '../digest.ts';
import type { Holdings } from '../holdings.ts';
import { RegistryError } from '../registry-error.ts';
import { parseRepository } from '../repository.ts';
import { answerBlob } from './blobs.ts';
import { answerCached } from './cached.ts';
import { answer, answerJson, type Call, type RepositoryCall } from './call.ts';
import { FairTurns, type TurnLimits } from './fair-turns.ts';
import { answerReferrers, answerRepositories, answerTags } from './lists.ts';
import { answerMaintenance, type MaintenanceOptions } from './maintenance.ts';
import { answerManifest } from './manifests.ts';
import { answerUpload } from './uploads.ts';

const root = '/v2';
const tokenPath = `${root}/token`;
const tokenSeconds = 1_800;
const longestTokenSeconds = 90 * 86_400;

/**
 * These headers keep browsers from executing pushed content, because the registry shares its origin with the dashboard.
 */
const commonHeaders = {
  'docker-distribution-api-version': 'registry/2.0',
  'x-content-type-options': 'nosniff',
  'content-security-policy': "default-src 'none'; sandbox",
};

export interface RegistryServerOptions {
  readonly holdings: Holdings;
  /** The cache for images of other registries. If absent, none are cached. */
  readonly cache?: ImageCache | undefined;
  readonly access: RegistryAccess;
  /** If absent, the maintenance routes are disabled. */
  readonly maintenance?: MaintenanceOptions | undefined;
  readonly turnLimits?: TurnLimits | undefined;
  /** A client whose upload or blob download moves no data for this long is disconnected. Default: 120,000. */
  readonly stalledMs?: number | undefined;
  readonly logger: Logger;
}

export class RegistryServer {
  readonly #options: RegistryServerOptions;
  readonly #turns: FairTurns;

  constructor(options: RegistryServerOptions) {
    this.#options = options;
    this.#turns = new FairTurns(options.turnLimits);
  }

  static owns(path: string): boolean {
    return path === root || path.startsWith(`${root}/`);
  }

  /** Handles a request. Never rejects: errors become responses. */
  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const gone = new AbortController();
    response.once('close', () => gone.abort(new Error('the client disconnected')));
    for (const [name, value] of Object.entries(commonHeaders)) response.setHeader(name, value);
    try {
      const user = await this.#options.access.identify(request);
      if (!user) throw new RegistryError('UNAUTHORIZED', 'sign in with a token of this cluster');
      await this.#turns.run(user, () => this.#answer(request, response, user, gone.signal), gone.signal);
    } catch (error) {
      this.#fail(request, response, error, gone.signal);
    }
  }

  async #answer(
    request: IncomingMessage,
    response: ServerResponse,
    user: RegistryUser,
    signal: AbortSignal,
  ): Promise<void> {
    const { access, cache, maintenance, stalledMs } = this.#options;
    const holdings = this.#options.holdings.as(access.actorFor?.(user));
    const { pathname, searchParams: query } = new URL(request.url ?? '/', 'http://registry');
    const method = request.method ?? 'GET';
    const call: Call = { request, response, method, query, user, access, signal, stalledMs };
    if (pathname === root || pathname === `${root}/`) return answerJson(call, {});
    if (pathname === tokenPath) return this.#giveToken(call);
    if (pathname === `${root}/_catalog`) return answerRepositories(holdings, call);
    if (maintenance && pathname.startsWith(maintenancePath))
      return answerMaintenance(maintenance, holdings, call, pathname);
    const route = parsePath(pathname);
    const path = route.repository;
    const registry = query.get('ns');
    if (registry !== null && cache) return answerCached(cache, call, registry, { ...route, path });
    const about: RepositoryCall = { ...call, repository: parseRepository(path), path };
    switch (route.what) {
      case 'uploads':
        return answerUpload(holdings, about, route.reference);
      case 'blobs':
        if (!isDigest(route.reference))
          throw new RegistryError('DIGEST_INVALID', `"${route.reference}" is not a valid digest`);
        return answerBlob(holdings, about, route.reference);
      case 'manifests':
        return answerManifest(holdings, about, route.reference);
      case 'tags':
        return answerTags(holdings, about);
      case 'referrers':
        if (!isDigest(route.reference))
          throw new RegistryError('DIGEST_INVALID', `"${route.reference}" is not a valid digest`);
        return answerReferrers(holdings, about, route.reference);
    }
  }

  /** Responds with a new token. It has no scopes, because permissions are checked on every request. */
  #giveToken(call: Call): void {
    if (call.method !== 'GET') throw new RegistryError('UNSUPPORTED', 'a token must be requested with GET');
    const asked = Number(call.query.get('seconds') ?? tokenSeconds);
    const seconds = Math.min(Math.max(Number.isInteger(asked) ? asked : tokenSeconds, 60), longestTokenSeconds);
    const token = this.#options.access.issueToken(call.user, seconds);
    const leftSeconds = Math.floor(((call.user.endsMs ?? Number.POSITIVE_INFINITY) - Date.now()) / 1_000);
    answerJson(call, {
      token,
      access_token: token,
      expires_in: Math.max(0, Math.min(seconds, leftSeconds)),
      issued_at: new Date().toISOString(),
    });
  }

  #fail(request: IncomingMessage, response: ServerResponse, error: unknown, signal: AbortSignal): void {
    // Drain the unread body, so that it does not block the connection.
    request.resume();
    if (signal.aborted) return;
    const told = this.#toRegistryError(error, request);
    if (response.headersSent) {
      // Close the connection, so that the client sees an incomplete response and retries.
      response.destroy();
      return;
    }
    if (told.code === 'UNAUTHORIZED') response.setHeader('www-authenticate', challenges(request));
    answer({ response }, told.status, { ...told.headers, 'content-type': 'application/json' }, told.toBody());
  }

  #toRegistryError(error: unknown, { url, method }: IncomingMessage): RegistryError {
    if (error instanceof RegistryError) return error;
    const { message } = error as Error;
    if (error instanceof ApiError) {
      const code = error.code >= 500 ? 'UNAVAILABLE' : 'DENIED';
      return new RegistryError(code, message, { cause: error, status: error.code });
    }
    this.#options.logger.error({ err: error, url, method }, 'registry: a request failed');
    return new RegistryError('UNKNOWN', message, { cause: error });
  }
}

interface Path {
  readonly repository: string;
  readonly what: 'uploads' | 'blobs' | 'manifests' | 'tags' | 'referrers';
  readonly reference: string;
}

/**
 * Repository names may contain words like `blobs`, so the last occurrence determines the route.
 *
 * @throws RegistryError
 */
function parsePath(pathname: string): Path {
  const match =
    /^\/v2\/(?<repository>.+)\/blobs\/(?<what>uploads)(?:\/(?<reference>[^/]*))?$/.exec(pathname) ??
    /^\/v2\/(?<repository>.+)\/(?<what>tags)\/list$/.exec(pathname) ??
    /^\/v2\/(?<repository>.+)\/(?<what>blobs|manifests|referrers)\/(?<reference>[^/]+)$/.exec(pathname);
  if (!match?.groups) throw new RegistryError('UNSUPPORTED', `the registry has no path "${pathname}"`, { status: 404 });
  const { repository = '', what, reference = '' } = match.groups;
  try {
    return { repository, what: what as Path['what'], reference: decodeURIComponent(reference) };
  } catch {
    throw new RegistryError('NAME_INVALID', `the path "${pathname}" is not correctly encoded`);
  }
}

/**
 * Returns the `WWW-Authenticate` challenges. The order matters, because clients use the first one that they support.
 */
function challenges({ headers }: IncomingMessage): string[] {
  const host = headers[':authority'] ?? headers.host ?? '';
  return ['Basic realm="trimast"', `Bearer realm="https://${host}${tokenPath}",service="trimast"`];
}
