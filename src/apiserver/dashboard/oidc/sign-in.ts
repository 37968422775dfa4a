/**
 * Dashboard sign-in through an OpenID Connect provider: the authorization code flow with PKCE, and a refresh token for
 * renewal. All state is in encrypted cookies, so any master can begin, finish or renew a sign-in.
 *
 * The provider redirects the browser to `/ui/signed-in`, which serves the dashboard's page. The page then submits the
 * code and state itself, because a request from the provider's page would carry no cookies.
 */

import { randomUUID } from 'node:crypto';
import { decodeJwt } from 'jose';
import {
  calculatePKCECodeChallenge,
  generateRandomCodeVerifier,
  generateRandomNonce,
  generateRandomState,
} from 'oauth4webapi';
import { ApiError } from '../../../api/status.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Authenticator } from '../../authentication/index.ts';
import type { OidcConfig } from '../../authentication/oidc.ts';
import { TokenError } from '../../authentication/service-account-tokens.ts';
import type { Ticket } from '../ended-tickets.ts';
import type { TakenCookies } from '../sealed-cookies.ts';
import { type Sessions, sessionMs } from '../sessions.ts';
import { type GivenTokens, Provider } from './provider.ts';

/** The time limit for a sign-in at the provider: long enough for a user to look up a password. */
const signInMs = 10 * 60_000;
/** The fraction of an ID token's lifetime after which it is renewed. The rest leaves time for retries. */
const renewalShare = 3 / 4;
const returnPath = '/ui/signed-in';

/** The state of a sign-in while the browser is at the provider. */
interface Begun {
  readonly endsMs: number;
  readonly issuer: string;
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
  readonly returnTo: string;
}

interface Renewal extends Ticket {
  readonly issuer: string;
  readonly subject: string;
  readonly refreshToken: string;
}

export interface OidcSignInOptions {
  /** Issuers without `dashboard` are ignored. */
  readonly issuers: readonly OidcConfig[];
  readonly sessions: Sessions;
  readonly authenticator: Pick<Authenticator, 'authenticateToken'>;
  readonly clock: Pick<Clock, 'nowMs' | 'monotonicMs'>;
}

export class OidcSignIn {
  readonly #options: OidcSignInOptions;
  readonly #providers: ReadonlyMap<string, Provider>;

  /** @throws Error for a configuration that cannot work */
  constructor(options: OidcSignInOptions) {
    const { issuers, clock } = options;
    this.#options = options;
    const usable = issuers.filter(({ dashboard }) => dashboard !== undefined);
    for (const config of usable) checkConfig(config);
    this.#providers = new Map(usable.map((config) => [config.issuer, new Provider(config, clock)]));
  }

  get issuers(): readonly string[] {
    return [...this.#providers.keys()];
  }

  /**
   * `host` is the address at which the browser reaches this master.
   *
   * @throws ApiError
   */
  async begin(issuer: unknown, host: string | undefined): Promise<{ location: string; cookie: string }> {
    const provider = this.#provider(issuer);
    const address = `https://${host}`;
    const { addresses } = provider.config.dashboard!;
    if (!addresses.some((one) => new URL(one).origin === URL.parse(address)?.origin))
      throw new ApiError(
        'BadRequest',
        `${address} is not a redirect address for ${provider.config.issuer}: open the dashboard at ${addresses.join(' or ')}`,
      );
    const [state, nonce, verifier] = [generateRandomState(), generateRandomNonce(), generateRandomCodeVerifier()];
    const returnTo = address + returnPath;
    const location = await provider.signInAddress({
      ...{ redirect_uri: returnTo, state, nonce },
      code_challenge: await calculatePKCECodeChallenge(verifier),
      code_challenge_method: 'S256',
    });
    const endsMs = this.#options.clock.nowMs() + signInMs;
    const begun: Begun = { endsMs, issuer: provider.config.issuer, state, nonce, verifier, returnTo };
    return { location, cookie: this.#options.sessions.cookies.set('sign-in', begun, signInMs) };
  }

  /**
   * Returns the `Set-Cookie` headers of the new session.
   *
   * @throws ApiError
   */
  async finish(taken: TakenCookies, { code, state }: { code: string; state: string }): Promise<string[]> {
    const begun = taken('sign-in') as Begun | undefined;
    if (!begun || begun.endsMs <= this.#options.clock.nowMs() || begun.state !== state)
      throw new ApiError(
        'Unauthorized',
        'this sign-in expired, was replaced by a newer one, or was started in another browser: sign in again',
      );
    const provider = this.#provider(begun.issuer);
    const tokens = await provider.tokensFor({
      grant_type: 'authorization_code',
      ...{ code, redirect_uri: begun.returnTo, code_verifier: begun.verifier },
    });
    if (decodeJwt(tokens.idToken).nonce !== begun.nonce)
      throw new ApiError('Unauthorized', 'the ID token belongs to another sign-in');
    const session = await this.#sessionWith(provider, tokens, undefined);
    return [...session, this.#options.sessions.cookies.clear('sign-in')];
  }

  /**
   * Renews a session whose token is about to expire or has expired, and returns the `Set-Cookie` headers.
   *
   * @throws ApiError
   */
  async renew(taken: TakenCookies): Promise<string[]> {
    const { sessions, clock } = this.#options;
    const renewal = taken('renewal') as Renewal | undefined;
    if (!renewal || renewal.endsMs <= clock.nowMs() || sessions.hasEnded(renewal))
      throw new ApiError('Unauthorized', 'there is no session to renew: sign in again');
    const provider = this.#provider(renewal.issuer);
    const { refreshToken } = renewal;
    const tokens = await provider.tokensFor({ grant_type: 'refresh_token', refresh_token: refreshToken });
    return this.#sessionWith(
      provider,
      { ...tokens, refreshToken: tokens.refreshToken ?? refreshToken },
      renewal.subject,
    );
  }

  /**
   * Invalidates the renewal cookie in this cluster, and asks the provider to revoke its refresh token. Resolves to the
   * headers that clear the cookie, or to none if the request had no valid renewal cookie.
   */
  async end(taken: TakenCookies): Promise<string[]> {
    const { sessions } = this.#options;
    const renewal = taken('renewal') as Renewal | undefined;
    if (!renewal) return [];
    await sessions.endTicket(renewal);
    // Sign-out does not wait for the provider, so that it also works while the provider is down.
    this.#providers
      .get(renewal.issuer)
      ?.revoke(renewal.refreshToken)
      .catch(() => undefined);
    return [sessions.cookies.clear('renewal')];
  }

  async #sessionWith(
    provider: Provider,
    { idToken, refreshToken }: GivenTokens,
    subject: string | undefined,
  ): Promise<string[]> {
    const { authenticator, sessions, clock } = this.#options;
    const { iss, aud, sub = '', exp = 0 } = decodeJwt(idToken);
    const isOurs = iss === provider.config.issuer && [aud].flat().includes(provider.clientId);
    if (!isOurs || (subject !== undefined && sub !== subject))
      throw new ApiError('Unauthorized', 'the ID token belongs to another user, client or issuer');
    await authenticator.authenticateToken(idToken).catch((error: unknown) => {
      if (!(error instanceof TokenError)) throw error;
      throw new ApiError('Unauthorized', `the ID token was rejected: ${error.message}`, undefined, { cause: error });
    });
    if (refreshToken === undefined) return [sessions.begin({ token: idToken })];
    const nowMs = clock.nowMs();
    const renewAtMs = nowMs + renewalShare * (exp * 1_000 - nowMs);
    const ticket = { id: randomUUID(), endsMs: nowMs + sessionMs };
    const renewal: Renewal = { ...ticket, issuer: provider.config.issuer, subject: sub, refreshToken };
    return [sessions.begin({ token: idToken }, renewAtMs), sessions.cookies.set('renewal', renewal, sessionMs)];
  }

  #provider(issuer: unknown): Provider {
    const provider = this.#providers.get(String(issuer));
    if (provider) return provider;
    throw new ApiError('BadRequest', `${JSON.stringify(issuer)} is not configured for dashboard sign-in`);
  }
}

function checkConfig({ issuer, audiences, dashboard }: OidcConfig): void {
  const { clientId, addresses } = dashboard!;
  if (clientId !== undefined && !audiences.includes(clientId))
    throw new Error(
      `OIDC issuer ${issuer}: dashboard.clientId must be one of the audiences, or the dashboard's ID tokens would be rejected`,
    );
  const wrong = addresses.find((one) => URL.parse(one)?.protocol !== 'https:');
  if (wrong !== undefined)
    throw new Error(
      `OIDC issuer ${issuer}: dashboard.addresses has ${JSON.stringify(wrong)}, which is not an https URL`,
    );
}
