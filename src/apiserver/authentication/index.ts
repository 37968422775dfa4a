/**
 * Authenticates a request by its client certificate or, if it has none, by its bearer token. A request with neither is
 * `system:anonymous`, to which the default roles grant little more than version and health. An invalid certificate or
 * token gets a 401 and never falls back to anonymous.
 */

import { ApiError } from '../../api/status.ts';
import { type Clock, systemClock } from '../../lib/clock.ts';
import type { Store } from '../../store/types.ts';
import { identities, type UserInfo } from '../types.ts';
import { type AnonymousAccess, anonymousName, isOpenToAnonymous } from './anonymous.ts';
import { bootstrapTokenUser } from './bootstrap-tokens.ts';
import type { Revocations } from './revocations.ts';
import { type ServiceAccountTokens, TokenError, type VerifiedToken } from './service-account-tokens.ts';

export const anonymousUser: UserInfo = { name: anonymousName, groups: [identities.unauthenticatedGroup] };

/**
 * Authenticates an external token (OIDC, webhook). Returns undefined if it does not recognize the token.
 *
 * @throws TokenError
 */
export type TokenAuthenticator = (
  token: string,
  audiences: readonly string[] | undefined,
) => Promise<VerifiedToken | undefined>;

export interface AuthenticatorOptions {
  readonly store: Pick<Store, 'get'>;
  readonly tokens?: ServiceAccountTokens | undefined;
  readonly others?: readonly TokenAuthenticator[];
  readonly clock?: Clock;
  readonly anonymous?: AnonymousAccess | undefined;
  readonly revocations?: Pick<Revocations, 'problem'> | undefined;
}

export class Authenticator {
  readonly #options: AuthenticatorOptions;

  constructor(options: AuthenticatorOptions) {
    this.#options = options;
  }

  get tokens(): ServiceAccountTokens | undefined {
    return this.#options.tokens;
  }

  /**
   * `certificate` is the user of the connection's client certificate, and `authorization` is the header's value.
   *
   * @throws ApiError Unauthorized
   */
  async authenticate(certificate: UserInfo | undefined, authorization: string | undefined): Promise<UserInfo> {
    if (certificate) return certificate;
    if (authorization === undefined) return anonymousUser;
    const [scheme = '', token = ''] = authorization.trim().split(/\s+/, 2);
    if (scheme.toLowerCase() !== 'bearer') return anonymousUser;
    try {
      return (await this.authenticateToken(token)).user;
    } catch (error) {
      if (error instanceof TokenError) throw new ApiError('Unauthorized', 'Unauthorized', undefined, { cause: error });
      throw error;
    }
  }

  /**
   * @throws ApiError Unauthorized if anonymous access is limited to `health`, `user` is anonymous and `path` needs
   * credentials
   */
  requireCredentials(user: UserInfo, path: () => string): void {
    if (this.#options.anonymous === 'health' && user.name === anonymousName && !isOpenToAnonymous(path()))
      throw new ApiError('Unauthorized', 'Unauthorized');
  }

  /** @throws TokenError */
  async authenticateToken(token: string, audiences?: readonly string[]): Promise<VerifiedToken> {
    const { store, tokens, others = [], clock = systemClock, revocations } = this.#options;
    if (token === '') throw new TokenError('the token is empty');
    if (tokens?.isOurs(token)) {
      const verified = await tokens.verify(token, audiences);
      const problem = verified.user.credential && revocations?.problem(verified.user.credential);
      if (problem !== undefined) throw new TokenError(problem);
      return verified;
    }
    const user = bootstrapTokenUser(store, clock, token);
    if (user) {
      const common = audiences?.filter((audience) => audience === tokens?.issuer);
      if (common?.length === 0) throw new TokenError("a bootstrap token is valid only for the API server's audience");
      return { user, audiences: common ?? [] };
    }
    for (const other of others) {
      const verified = await other(token, audiences);
      if (verified) return verified;
    }
    throw new TokenError('no authenticator recognizes the token');
  }
}
