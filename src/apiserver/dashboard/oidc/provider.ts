/**
 * The client of an OpenID Connect provider: discovery, token grants and revocation. oauth4webapi implements the
 * protocol; its requests go through OutgoingClient, so that the configured CA, proxies and size limits apply.
 */
import { readFileSync } from 'node:fs';
import * as oauth from 'oauth4webapi';
import { ApiError } from '../../../api/status.ts';
import type { Clock } from '../../../lib/clock.ts';
import { bodyOf, OutgoingClient } from '../../../lib/outgoing/index.ts';
import type { OidcConfig } from '../../authentication/oidc.ts';

const timeoutMs = 10_000;
const maxAnswerBytes = 1024 * 1024;
/** The provider's discovery document is fetched again after this time. */
const freshMs = 10 * 60_000;
/** Requested if the provider supports them. They provide the name and group claims, and a refresh token. */
const wantedScopes = ['profile', 'email', 'groups', 'offline_access'];

type Fetch = (url: string, request: oauth.CustomFetchOptions<string, URLSearchParams | undefined>) => Promise<Response>;

export interface GivenTokens {
  readonly idToken: string;
  /** Absent if the provider issues none, or the previous one stays valid. */
  readonly refreshToken: string | undefined;
}

export class Provider {
  readonly config: OidcConfig;
  readonly clientId: string;
  readonly #secretFile: string | undefined;
  readonly #client: OutgoingClient;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #known: { readonly atMs: number; readonly description: oauth.AuthorizationServer } | undefined;

  constructor(config: OidcConfig, clock: Pick<Clock, 'monotonicMs'>) {
    const { audiences, dashboard = { addresses: [] }, caFile } = config;
    this.config = config;
    this.clientId = dashboard.clientId ?? audiences[0]!;
    this.#secretFile = dashboard.clientSecretFile;
    this.#client = new OutgoingClient(caFile ? { ca: readFileSync(caFile) } : {});
    this.#clock = clock;
  }

  /**
   * Returns the authorization URL for the browser. `request` holds the parameters other than client and scopes.
   *
   * @throws ApiError
   */
  async signInAddress(request: Readonly<Record<string, string>>): Promise<string> {
    const { authorization_endpoint: endpoint = '', scopes_supported: supported = [] } = await this.#describe();
    const scope = ['openid', ...wantedScopes.filter((one) => supported.includes(one))].join(' ');
    const address = secure(endpoint);
    const query = { response_type: 'code', client_id: this.clientId, scope, ...request };
    for (const [name, value] of Object.entries(query)) address.searchParams.set(name, value);
    return address.href;
  }

  /**
   * @throws ApiError Unauthorized if the provider rejects the grant or returns no ID token, or ServiceUnavailable if
   * the exchange fails in another way
   */
  async tokensFor({ grant_type: grantType = '', ...grant }: Readonly<Record<string, string>>): Promise<GivenTokens> {
    const server = await this.#describe();
    const client = { client_id: this.clientId };
    const { id_token: idToken, refresh_token: refreshToken } = await this.#call(async (options) => {
      const response = await oauth.genericTokenEndpointRequest(
        server,
        client,
        this.#authentication(server),
        grantType,
        grant,
        options,
      );
      return oauth.processGenericTokenEndpointResponse(server, client, response);
    });
    if (idToken === undefined) throw refused(`${this.config.issuer} returned no ID token`);
    return { idToken, refreshToken };
  }

  /**
   * Revokes the refresh token at the provider (RFC 7009). Does nothing if the provider has no revocation endpoint.
   *
   * @throws ApiError
   */
  async revoke(refreshToken: string): Promise<void> {
    const server = await this.#describe();
    if (!server.revocation_endpoint) return;
    const client = { client_id: this.clientId };
    await this.#call(async (options) => {
      const hinted = { ...options, additionalParameters: { token_type_hint: 'refresh_token' } };
      const response = await oauth.revocationRequest(
        server,
        client,
        this.#authentication(server),
        refreshToken,
        hinted,
      );
      await oauth.processRevocationResponse(response);
    });
  }

  async #describe(): Promise<oauth.AuthorizationServer> {
    const nowMs = this.#clock.monotonicMs();
    if (this.#known && nowMs - this.#known.atMs < freshMs) return this.#known.description;
    const issuer = secure(this.config.issuer);
    const discovered = await this.#call(async (options) =>
      oauth.processDiscoveryResponse(issuer, await oauth.discoveryRequest(issuer, options)),
    );
    // The configuration decides which algorithms are accepted, as it does for bearer tokens.
    const algorithms = [...(this.config.signingAlgorithms ?? ['RS256'])];
    const description = { ...discovered, id_token_signing_alg_values_supported: algorithms };
    this.#known = { atMs: nowMs, description };
    return description;
  }

  #authentication({ token_endpoint_auth_methods_supported: methods }: oauth.AuthorizationServer): oauth.ClientAuth {
    const secret = this.#secretFile && readFileSync(this.#secretFile, 'utf8').trim();
    if (!secret) return oauth.None();
    if (methods && !methods.includes('client_secret_basic')) return oauth.ClientSecretPost(secret);
    // Builds the Basic credentials by hand. oauth.ClientSecretBasic also escapes "-", "_" and ".", which fails at
    // providers that do not decode credentials.
    const credentials = Buffer.from([this.clientId, secret].map(encodeURIComponent).join(':')).toString('base64');
    return (_server, _client, _body, headers) => headers.set('authorization', `Basic ${credentials}`);
  }

  /** Runs one exchange with the provider and maps its failures to ApiErrors. */
  async #call<T>(exchange: (options: { [oauth.customFetch]: Fetch }) => Promise<T>): Promise<T> {
    const { issuer } = this.config;
    try {
      return await exchange({ [oauth.customFetch]: this.#fetch });
    } catch (error) {
      if (error instanceof oauth.ResponseBodyError)
        throw refused(`${issuer} rejected the request: ${error.error_description ?? error.error}`);
      if (error instanceof oauth.WWWAuthenticateChallengeError)
        throw refused(`${issuer} rejected the client ID or secret`);
      throw unreachable(issuer, (error as Error).message, error);
    }
  }

  readonly #fetch: Fetch = async (url, { method, headers, body: form }) => {
    const body = form && Buffer.from(form.toString());
    const signal = AbortSignal.timeout(timeoutMs);
    const response = await this.#client.send({ method, url: new URL(url), headers, body, signal });
    const bytes = await bodyOf(response, maxAnswerBytes);
    const status = response.statusCode ?? 0;
    if (status >= 500) throw new Error(`the provider responded with status ${status}`);
    const fields = Object.entries(response.headers).map(([name, value]): [string, string] => [name, String(value)]);
    return new Response(bytes.length > 0 ? bytes.toString() : null, { status, headers: fields });
  };
}

function secure(address: string): URL {
  const url = URL.parse(address);
  if (url?.protocol === 'https:') return url;
  throw unreachable(address, 'the URL must use https');
}

const refused = (message: string) => new ApiError('Unauthorized', message);
const unreachable = (who: string, why: string, cause?: unknown) =>
  new ApiError('ServiceUnavailable', `sign-in at ${who} failed: ${why}`, undefined, { cause });
