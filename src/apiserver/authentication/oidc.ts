/**
 * Authenticates ID tokens that an OpenID Connect provider signed for this cluster's audience (OpenID Connect Core,
 * section 3.1.3.7).
 */
import { decodeJwt, errors, type JWTPayload, jwtVerify } from 'jose';
import type { Clock } from '../../lib/clock.ts';
import { HttpsEndpoint } from '../outgoing/https-endpoint.ts';
import { identities, type UserInfo } from '../types.ts';
import type { TokenAuthenticator } from './index.ts';
import { type KeySet, ProviderKeys } from './provider-keys.ts';
import { TokenError } from './service-account-tokens.ts';

export interface OidcConfig {
  /** An https URL that must equal the token's `iss`. */
  readonly issuer: string;
  /** The accepted client IDs. The token's `aud` must contain one of them. */
  readonly audiences: readonly string[];
  readonly caFile?: string | undefined;
  /** The claim that holds the user name. Default `sub`. */
  readonly usernameClaim?: string | undefined;
  /** Defaults to the issuer followed by `#`, or to no prefix if the claim is `email`. `-` disables the prefix. */
  readonly usernamePrefix?: string | undefined;
  readonly groupsClaim?: string | undefined;
  readonly groupsPrefix?: string | undefined;
  /** Claims that must have these values. */
  readonly requiredClaims?: Readonly<Record<string, string>> | undefined;
  /** The accepted signature algorithms. Default RS256. */
  readonly signingAlgorithms?: readonly string[] | undefined;
  /** Lets users sign in to the dashboard through this provider. If absent, they must supply a token. */
  readonly dashboard?: OidcDashboardConfig | undefined;
}

export interface OidcDashboardConfig {
  /** The https addresses to which the provider may redirect users. */
  readonly addresses: readonly string[];
  /** The dashboard's client ID. It must be one of `audiences`, and defaults to the first. */
  readonly clientId?: string | undefined;
  /** Absent for a public client. */
  readonly clientSecretFile?: string | undefined;
}

/** How far the provider's clock may be ahead. */
const toleranceSeconds = 60;

/**
 * A token is valid for the audiences that it names and for `apiAudiences`, the audiences of this API server.
 *
 * @throws Error for a configuration that cannot be used
 */
export function oidcTokens(config: OidcConfig, clock: Clock, apiAudiences: readonly string[] = []): TokenAuthenticator {
  const issuer = config.issuer.replace(/\/$/, '');
  const endpoint = new HttpsEndpoint({ url: `${issuer}/.well-known/openid-configuration`, caFile: config.caFile });
  if (config.audiences.length === 0)
    throw new Error(`OIDC issuer ${issuer}: "audiences" must list at least one audience`);
  const keys = new ProviderKeys(endpoint, config.issuer, clock);
  const verifyWith = async (token: string, key: Parameters<typeof jwtVerify>[1]): Promise<JWTPayload> => {
    const { payload } = await jwtVerify(token, key, {
      issuer: config.issuer,
      audience: [...config.audiences],
      algorithms: [...(config.signingAlgorithms ?? ['RS256'])],
      requiredClaims: ['exp'],
      currentDate: new Date(clock.nowMs()),
      clockTolerance: toleranceSeconds,
    });
    // jwtVerify also applies the clock tolerance to `exp`. The tolerance is meant only for tokens that are not yet
    // valid, so expiry is checked again without it.
    if (payload.exp! * 1000 <= clock.nowMs()) throw new Error('"exp" claim timestamp check failed');
    return payload;
  };
  const verify = async (token: string, set: KeySet): Promise<JWTPayload> => {
    try {
      return await verifyWith(token, set);
    } catch (error) {
      if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
      // Several keys match the token's header, so try each of them.
      for await (const key of error) {
        try {
          return await verifyWith(token, key);
        } catch (wrong) {
          if (!(wrong instanceof errors.JWSSignatureVerificationFailed)) throw wrong;
        }
      }
      throw new errors.JWSSignatureVerificationFailed();
    }
  };

  return async (token, audiences) => {
    if (issuerOf(token) !== config.issuer) return undefined;
    try {
      const set = await keys.current();
      const claims = await verify(token, set).catch(async (error: unknown) => {
        // The provider may have changed its keys.
        const isKeyUnknown =
          error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWSSignatureVerificationFailed;
        const newer = isKeyUnknown ? await keys.newerThan(set) : undefined;
        if (newer) return verify(token, newer);
        throw error;
      });
      const valid = [...apiAudiences, claims.aud].flat();
      const common = audiences?.filter((audience) => valid.includes(audience));
      if (common?.length === 0)
        throw new Error(`the token is not valid for the audiences ${JSON.stringify(audiences)}`);
      return { user: oidcUser(config, claims), audiences: common ?? [] };
    } catch (cause) {
      throw new TokenError(`OIDC: ${(cause as Error).message}`, { cause });
    }
  };
}

function issuerOf(token: string): string | undefined {
  try {
    return decodeJwt(token).iss;
  } catch {
    return undefined;
  }
}

/**
 * Maps verified claims to a user. Pure.
 *
 * @throws Error if the claims do not identify a valid user
 */
export function oidcUser(config: OidcConfig, claims: JWTPayload): UserInfo {
  const { usernameClaim = 'sub', groupsClaim, groupsPrefix = '', requiredClaims = {} } = config;
  for (const [name, value] of Object.entries(requiredClaims)) {
    if (claims[name] !== value)
      throw new Error(`the required claim ${name} must have the value ${JSON.stringify(value)}`);
  }
  const name = claims[usernameClaim];
  if (typeof name !== 'string' || name === '')
    throw new Error(`the token has no claim ${usernameClaim} with a non-empty string value`);
  // If `email_verified` is present, only the boolean true counts as verified. Some providers send a string, and "false"
  // must not pass.
  if (usernameClaim === 'email' && (claims.email_verified ?? true) !== true)
    throw new Error('the email address is not verified: the claim email_verified is not true');
  const given = groupsClaim === undefined ? [] : claims[groupsClaim];
  const groups = (Array.isArray(given) ? given : [given]).filter((one): one is string => typeof one === 'string');
  const defaultPrefix = usernameClaim === 'email' ? '' : `${config.issuer}#`;
  const prefix = config.usernamePrefix === '-' ? '' : (config.usernamePrefix ?? defaultPrefix);
  const prefixed = groups.map((group) => `${groupsPrefix}${group}`);
  return { name: `${prefix}${name}`, groups: [...new Set([...prefixed, identities.authenticatedGroup])] };
}
