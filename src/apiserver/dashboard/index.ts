/**
 * The routes under `/ui/`: the dashboard's page and its sign-in. The page gets all other data from the regular API.
 *
 *   POST   /ui/codes     {code}: a single-use sign-in code, for a caller with a certificate or a token
 *   GET    /ui/session   {user, groups, namespaces, signedIn}; 401 if anonymous
 *   POST   /ui/session   {token} or {code}: signs in; {code, state}: completes an OIDC sign-in
 *   PUT    /ui/session   renews an OIDC session
 *   DELETE /ui/session   signs out
 *   GET    /ui/issuers   {issuers}: the OIDC providers
 *   POST   /ui/issuers   {issuer}: returns the {location} to which the browser must navigate
 *   GET    /ui/objects?name=TEXT   {objects, complete}: objects of any kind, by part of their name
 *   GET    /ui/glance?namespace=NAME   {nodes, nodeCount, pods}: the fullest nodes, and unhealthy pods
 *   GET    /ui/problems?namespace=NAME   {problems}: the cluster's problems, as far as the caller may see them
 *   POST   /ui/reach     {lines, reaches}: whether a pod can reach a Service
 */

import { ApiError } from '../../api/status.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Store } from '../../store/types.ts';
import { TokenError } from '../authentication/service-account-tokens.ts';
import type { Exchange } from '../http/exchange.ts';
import { isFromLocalProxy } from '../http/local-proxy.ts';
import { readBody } from '../http/read-body.ts';
import type { ResourceApi } from '../resource-api.ts';
import { identities, type RequestContext, type UserInfo } from '../types.ts';
import { findObjects } from './find-objects.ts';
import { type FirstView, FirstViews, isOpened, type Serve } from './first-view.ts';
import type { Glances } from './glance.ts';
import type { OidcSignIn } from './oidc/sign-in.ts';
import { type BuiltPages, sendFirstView, sendPage } from './pages.ts';
import { codeMs, type Holder, isOwnPage, type Session, type Sessions } from './sessions.ts';

const root = '/ui';

/** The sender of a request, and the credentials that it presented. */
export interface Caller {
  readonly user: UserInfo;
  readonly session: Session | undefined;
  /** The bearer token of the request. */
  readonly token: string | undefined;
}

/** A query for whether a pod can reach a Service. */
export interface ReachQuestion {
  readonly namespace: string;
  readonly service: string;
  /** `NAME` or `NAMESPACE/NAME` of a pod. Absent means a client outside the cluster. */
  readonly from?: string | undefined;
  /** The port's number or name. If absent, any port matches. */
  readonly port?: string | undefined;
  /** Default TCP. */
  readonly protocol?: string | undefined;
}

export interface DashboardOptions {
  readonly api: Pick<ResourceApi, 'authenticator' | 'policy' | 'registry' | 'authorize'>;
  readonly store: Pick<Store, 'range'>;
  readonly sessions: Sessions;
  readonly logger?: Pick<Logger, 'error'> | undefined;
  readonly pages: BuiltPages | undefined;
  /** Absent if OIDC sign-in is not configured. */
  readonly oidc?: OidcSignIn | undefined;
  readonly glances?: Pick<Glances, 'read'> | undefined;
  /** Returns the problems that the user may see, in one namespace or, if it is empty, in all. */
  readonly problems?: ((context: RequestContext, namespace: string) => Promise<readonly object[]>) | undefined;
  /**
   * Runs with the permissions of `user`.
   *
   * @throws ApiError
   */
  readonly explainReach?: ((user: UserInfo, question: ReachQuestion) => Promise<object>) | undefined;
}

export class Dashboard {
  readonly sessions: Sessions;
  readonly #options: DashboardOptions;
  readonly #firstViews: FirstViews | undefined;

  constructor(options: DashboardOptions) {
    this.#options = options;
    this.sessions = options.sessions;
    this.#firstViews = options.pages && new FirstViews(options.pages.firstView, options.logger);
  }

  static owns(path: string): boolean {
    return path === root || path.startsWith(`${root}/`);
  }

  /**
   * The page itself is public, so `identify` is called only for routes that need the caller. `serve` handles the API
   * requests for pre-rendering.
   *
   * @throws ApiError
   */
  async answer(exchange: Exchange, identify: () => Promise<Caller>, serve: Serve): Promise<void> {
    const { pathname } = exchange.url;
    // Without the trailing slash, the page's relative URLs would resolve to the wrong directory.
    if (pathname === root) return exchange.send(308, 'text/plain', Buffer.alloc(0), { location: `${root}/` });
    const path = pathname.slice(root.length + 1);
    const { method = 'GET' } = exchange.request;
    switch (`${method} ${path}`) {
      case 'POST codes':
        return this.#giveCode(exchange, await identify());
      case 'GET session':
        return this.#describe(exchange, await identify());
      case 'POST session':
        return this.#signIn(exchange);
      case 'PUT session':
        return this.#renew(exchange);
      case 'DELETE session':
        return this.#signOut(exchange);
      case 'GET issuers':
        return exchange.sendJson(200, { issuers: this.#options.oidc?.issuers ?? [] });
      case 'GET objects':
        return this.#find(exchange, await identify());
      case 'GET glance':
        return this.#glance(exchange, await identify());
      case 'GET problems':
        return this.#listProblems(exchange, await identify());
      case 'POST reach':
        return this.#explain(exchange, await identify());
      case 'POST issuers':
        return this.#goToIssuer(exchange);
    }
    if (method !== 'GET' && method !== 'HEAD')
      throw new ApiError('MethodNotAllowed', `${method} is not allowed on ${pathname}`);
    const { pages } = this.#options;
    const view = path === '' && isOpened(exchange.request) ? await this.#firstView(exchange, serve) : undefined;
    return pages && view ? sendFirstView(pages, exchange, view) : sendPage(pages, exchange, path);
  }

  async #firstView({ request, url }: Exchange, serve: Serve): Promise<FirstView | undefined> {
    return this.#firstViews?.make(request, url.href, serve);
  }

  async #giveCode(exchange: Exchange, { user, token, session }: Caller): Promise<void> {
    requireSignedIn(user);
    // A session may not create sign-in codes, because it could otherwise extend itself forever.
    if (session)
      throw new ApiError(
        'Forbidden',
        'a dashboard session cannot create sign-in codes: authenticate with a certificate or a token',
      );
    const code = this.sessions.createCode(token === undefined ? { user } : { token });
    await exchange.sendJson(201, { code, expiresSeconds: codeMs / 1_000 });
  }

  async #describe(exchange: Exchange, { user, session }: Caller): Promise<void> {
    requireSignedIn(user);
    const { name, groups } = user;
    // The namespaces in which the user has a RoleBinding. The page needs them for users who may not list namespaces.
    const namespaces = this.#options.api.policy.namespacesOf(user);
    const renewInMs = session?.renewAtMs && Math.max(0, session.renewAtMs - Date.now());
    await exchange.sendJson(200, { user: name, groups, namespaces, signedIn: session !== undefined, renewInMs });
  }

  async #signIn(exchange: Exchange): Promise<void> {
    mustBeOwnPage(exchange);
    const body = parse(await readBody(exchange.request));
    const { code, state } = body;
    const cookies =
      typeof code === 'string' && typeof state === 'string'
        ? await this.#oidc().finish(this.sessions.cookies.take(exchange.request.headers), { code, state })
        : [this.sessions.begin(await this.#holderOf(body))];
    await exchange.sendJson(201, {}, { 'set-cookie': cookies });
  }

  async #find(exchange: Exchange, { user }: Caller): Promise<void> {
    requireSignedIn(user);
    const text = exchange.query.get('name') ?? '';
    await exchange.sendJson(200, await findObjects(this.#options, { user, signal: exchange.signal }, text));
  }

  async #glance(exchange: Exchange, { user }: Caller): Promise<void> {
    requireSignedIn(user);
    const { glances } = this.#options;
    const context = { user, signal: exchange.signal };
    await exchange.sendJson(200, (await glances?.read(context, exchange.query.get('namespace') ?? '')) ?? {});
  }

  async #listProblems(exchange: Exchange, { user }: Caller): Promise<void> {
    requireSignedIn(user);
    const { problems } = this.#options;
    if (!problems) throw new ApiError('NotFound', 'this server runs no health checks');
    const namespace = exchange.query.get('namespace') ?? '';
    await exchange.sendJson(200, { problems: await problems({ user, signal: exchange.signal }, namespace) });
  }

  async #explain(exchange: Exchange, { user }: Caller): Promise<void> {
    requireSignedIn(user);
    const { namespace, service, from, port, protocol } = parse(await readBody(exchange.request));
    const { explainReach } = this.#options;
    if (!explainReach || !isText(namespace) || !isText(service))
      throw new ApiError(
        'BadRequest',
        'the body must be a JSON object with the non-empty strings "namespace" and "service"',
      );
    const more = { from: textOf(from), port: textOf(port), protocol: textOf(protocol) };
    await exchange.sendJson(200, await explainReach(user, { namespace, service, ...more }));
  }

  async #goToIssuer(exchange: Exchange): Promise<void> {
    mustBeOwnPage(exchange);
    const { issuer } = parse(await readBody(exchange.request));
    const host = exchange.header(':authority') ?? exchange.header('host');
    const { location, cookie } = await this.#oidc().begin(issuer, host);
    await exchange.sendJson(200, { location }, { 'set-cookie': cookie });
  }

  async #renew(exchange: Exchange): Promise<void> {
    mustBeOwnPage(exchange);
    const cookies = await this.#oidc().renew(this.sessions.cookies.take(exchange.request.headers));
    await exchange.sendJson(200, {}, { 'set-cookie': cookies });
  }

  #oidc(): OidcSignIn {
    const { oidc } = this.#options;
    if (oidc) return oidc;
    throw new ApiError('BadRequest', 'this cluster has no OIDC provider for the dashboard');
  }

  async #holderOf({ code, token }: Record<string, unknown>): Promise<Holder> {
    if (typeof code === 'string') return this.sessions.redeem(code);
    if (typeof token !== 'string' || token === '')
      throw new ApiError('BadRequest', 'sign in with {"token": "..."} or {"code": "..."}');
    try {
      await this.#options.api.authenticator.authenticateToken(token);
      return { token };
    } catch (error) {
      if (!(error instanceof TokenError)) throw error;
      throw new ApiError('Unauthorized', `this token is not accepted: ${error.message}`, undefined, { cause: error });
    }
  }

  async #signOut(exchange: Exchange): Promise<void> {
    mustBeOwnPage(exchange);
    const taken = this.sessions.cookies.take(exchange.request.headers);
    const renewal = (await this.#options.oidc?.end(taken)) ?? [];
    const cookie = await this.sessions.end(this.sessions.sessionIn(taken));
    await exchange.sendJson(200, {}, { 'set-cookie': [cookie, ...renewal] });
  }
}

const isText = (value: unknown): value is string => typeof value === 'string' && value !== '';
const textOf = (value: unknown) => (isText(value) ? value : undefined);

function parse(body: Buffer): Record<string, unknown> {
  try {
    return Object(JSON.parse(body.toString()));
  } catch {
    throw new ApiError('BadRequest', 'the body is not valid JSON');
  }
}

/**
 * Rejects requests that do not come from the dashboard's own page, so that another site cannot sign its visitors in or
 * out (CSRF). It also rejects requests through `kubectl proxy`.
 */
function mustBeOwnPage({ request }: Exchange): void {
  if (isFromLocalProxy(request))
    throw new ApiError(
      'Forbidden',
      "you cannot sign in or out through kubectl proxy, which sends kubectl's own credentials",
    );
  if (!isOwnPage(request.headers))
    throw new ApiError(
      'Forbidden',
      'only the dashboard may send this request, from a browser that sets the Sec-Fetch-Site header',
    );
}

function requireSignedIn({ groups }: UserInfo): void {
  if (groups.includes(identities.unauthenticatedGroup)) throw new ApiError('Unauthorized', 'you are not signed in');
}
