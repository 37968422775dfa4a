/**
 * Bound service account tokens: JSON Web Tokens with an expiry and an audience. A token is valid only while its account
 * and its bound object exist with the same UIDs (Kubernetes, "Managing Service Accounts").
 */

import { randomUUID } from 'node:crypto';
import { type JWTPayload, jwtVerify, SignJWT } from 'jose';
import { resources } from '../../api/types.ts';
import { evictOldest } from '../../lib/cache/evict-oldest.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Store } from '../../store/types.ts';
import { objectKey } from '../keys.ts';
import { decodeShared, recordOf } from '../object-record.ts';
import { identities, type UserInfo } from '../types.ts';
import { issueLegacyToken, type LegacyTokenRequest, legacyIssuer, legacyUser } from './legacy-tokens.ts';
import { jsonWebKeySet, type ServiceAccountKeys } from './service-account-keys.ts';

/**
 * An object that a token refers to. Deleting the object invalidates the token, unless it is the node named in a pod's
 * token.
 */
export interface BoundObject {
  readonly name: string;
  readonly uid: string;
}

export interface TokenRequestClaims {
  readonly namespace: string;
  readonly account: BoundObject;
  readonly audiences: readonly string[];
  readonly expirationSeconds: number;
  readonly pod?: BoundObject | undefined;
  readonly secret?: BoundObject | undefined;
  readonly node?: BoundObject | undefined;
  /** Sets the token's `warnafter` claim to this many seconds after the issue time. */
  readonly warnAfterSeconds?: number | undefined;
}

export interface IssuedToken {
  readonly token: string;
  readonly expiresMs: number;
}

export interface VerifiedToken {
  readonly user: UserInfo;
  /** The requested audiences that the token has. */
  readonly audiences: readonly string[];
}

/** The claim `kubernetes.io`. */
interface PrivateClaims {
  readonly namespace: string;
  readonly serviceaccount: BoundObject;
  readonly pod?: BoundObject;
  readonly secret?: BoundObject;
  readonly node?: BoundObject;
  readonly warnafter?: number;
}

interface Claims extends JWTPayload {
  readonly 'kubernetes.io'?: PrivateClaims;
}

export class TokenError extends Error {
  override readonly name = 'TokenError';
}

/** The maximum number of cached signature verifications. The bound objects are still checked on every request. */
const maxCached = 4_096;
/**
 * Lets this master accept a new token from an issuer whose clock is slightly ahead. Expiry is checked separately,
 * without this tolerance.
 */
const clockToleranceSeconds = 10;
const maxTokenLength = 16 * 1024;

export interface ServiceAccountTokenOptions {
  readonly keys: ServiceAccountKeys;
  /**
   * The issuer URL, such as `https://kubernetes.default.svc.cluster.local`. It is also the audience of tokens for this
   * API.
   */
  readonly issuer: string;
  readonly store: Pick<Store, 'get'>;
  readonly clock: Clock;
}

export class ServiceAccountTokens {
  readonly #options: ServiceAccountTokenOptions;
  readonly #verified = new Map<string, Claims>();

  constructor(options: ServiceAccountTokenOptions) {
    this.#options = options;
  }

  get issuer(): string {
    return this.#options.issuer;
  }

  get algorithms(): string[] {
    return [...new Set(this.#options.keys.verification.map(({ algorithm }) => algorithm))];
  }

  get keySet(): object {
    return jsonWebKeySet(this.#options.keys);
  }

  async issue(request: TokenRequestClaims): Promise<IssuedToken> {
    const { keys, issuer, clock } = this.#options;
    const nowSeconds = Math.floor(clock.nowMs() / 1_000);
    const expires = nowSeconds + request.expirationSeconds;
    const { namespace, account, pod, secret, node, warnAfterSeconds } = request;
    const claims: PrivateClaims = {
      namespace,
      serviceaccount: account,
      ...(pod && { pod }),
      ...(secret && { secret }),
      ...(node && { node }),
      ...(warnAfterSeconds !== undefined && { warnafter: nowSeconds + warnAfterSeconds }),
    };
    const token = await new SignJWT({ 'kubernetes.io': claims })
      .setProtectedHeader({ alg: keys.signing.algorithm, kid: keys.signing.id })
      .setIssuer(issuer)
      .setSubject(accountUser(namespace, account.name))
      .setAudience([...request.audiences])
      .setIssuedAt(nowSeconds)
      .setNotBefore(nowSeconds)
      .setExpirationTime(expires)
      .setJti(randomUUID())
      .sign(keys.signing.privateKey);
    return { token, expiresMs: expires * 1_000 };
  }

  /** Issues a legacy token for a Secret of type `kubernetes.io/service-account-token`. */
  issueForSecret(request: LegacyTokenRequest): Promise<string> {
    return issueLegacyToken(this.#options.keys, request);
  }

  /** Cheaply checks the issuer claim, without verifying the token. */
  isOurs(token: string): boolean {
    if (token.length > maxTokenLength) return false;
    try {
      const payload = JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()) as JWTPayload;
      return payload.iss === this.#options.issuer || payload.iss === legacyIssuer;
    } catch {
      return false;
    }
  }

  /**
   * The token must have at least one of `audiences`, which defaults to this API's audience.
   *
   * @throws TokenError
   */
  async verify(token: string, audiences: readonly string[] = [this.#options.issuer]): Promise<VerifiedToken> {
    const claims = await this.#claimsOf(token);
    if (claims.iss === legacyIssuer) {
      if (!audiences.includes(this.#options.issuer))
        throw new TokenError("a legacy (Secret-based) token is valid only for the API server's audience");
      return { user: legacyUser(this.#options.store, claims, token), audiences: [this.#options.issuer] };
    }
    const nowSeconds = this.#options.clock.nowMs() / 1_000;
    if (claims.exp === undefined || claims.exp <= nowSeconds) throw new TokenError('service account token has expired');
    const given = [claims.aud ?? []].flat();
    const common = audiences.filter((audience) => given.includes(audience));
    if (common.length === 0) {
      throw new TokenError(
        `token audiences ${JSON.stringify(given)} is invalid for the target audiences ${JSON.stringify(audiences)}`,
      );
    }
    return { user: this.#userOf(claims), audiences: common };
  }

  async #claimsOf(token: string): Promise<Claims> {
    const known = this.#verified.get(token);
    if (known) return known;
    if (token.length > maxTokenLength) throw new TokenError('the token is too long');
    const { keys, issuer, clock } = this.#options;
    try {
      const { payload } = await jwtVerify<Claims>(
        token,
        ({ kid, alg }) => {
          const key = keys.verification.find((one) => one.id === kid && one.algorithm === alg);
          if (!key) throw new TokenError("the token was not signed with any of this master's service account keys");
          return key.publicKey;
        },
        { issuer: [issuer, legacyIssuer], clockTolerance: clockToleranceSeconds, currentDate: new Date(clock.nowMs()) },
      );
      this.#verified.set(token, payload);
      evictOldest(this.#verified, maxCached);
      return payload;
    } catch (error) {
      throw new TokenError((error as Error).message, { cause: error });
    }
  }

  /**
   * @throws TokenError if the claims name no service account, or if the account or the bound object was deleted or
   * recreated
   */
  #userOf(claims: Claims): UserInfo {
    const bound = claims['kubernetes.io'];
    if (!bound?.namespace || !bound.serviceaccount?.name)
      throw new TokenError('the token does not identify a service account');
    const { namespace, serviceaccount, pod, secret, node } = bound;
    const account = this.#uidOf(resources.serviceAccounts, namespace, serviceaccount.name);
    if (account !== serviceaccount.uid) {
      throw new TokenError(`service account UID (${account ?? 'none'}) does not match claim (${serviceaccount.uid})`);
    }
    if (pod && this.#uidOf(resources.pods, namespace, pod.name) !== pod.uid) {
      throw new TokenError('the pod that the token is bound to no longer exists');
    }
    if (secret && this.#uidOf(resources.secrets, namespace, secret.name) !== secret.uid) {
      throw new TokenError('the Secret that the token is bound to no longer exists');
    }
    // In a pod's token the node is only informational. A token bound to a node is invalid once the node is deleted.
    if (node && !pod && this.#uidOf(resources.nodes, undefined, node.name) !== node.uid) {
      throw new TokenError('the node that the token is bound to no longer exists');
    }
    const extra: Record<string, string[]> = {
      ...(claims.jti && { 'authentication.kubernetes.io/credential-id': [`JTI=${claims.jti}`] }),
      ...(pod && {
        'authentication.kubernetes.io/pod-name': [pod.name],
        'authentication.kubernetes.io/pod-uid': [pod.uid],
      }),
      ...(node && {
        'authentication.kubernetes.io/node-name': [node.name],
        'authentication.kubernetes.io/node-uid': [node.uid],
      }),
    };
    // A node has access to the tokens of its pods, so revoking the node's credentials also revokes those tokens.
    const credential = node && { holder: identities.nodeUserPrefix + node.name, issuedMs: (claims.iat ?? 0) * 1_000 };
    const user = serviceAccountUser(namespace, serviceaccount.name, serviceaccount.uid);
    return { ...user, extra, ...(credential && { credential }) };
  }

  #uidOf(
    resource: (typeof resources)[keyof typeof resources],
    namespace: string | undefined,
    name: string,
  ): string | undefined {
    const item = this.#options.store.get(objectKey(resource, namespace, name));
    return item && decodeShared(recordOf(item)).metadata?.uid;
  }
}

export function accountUser(namespace: string, name: string): string {
  return `system:serviceaccount:${namespace}:${name}`;
}

/** The identity that a service account acts under. */
export function serviceAccountUser(namespace: string, name: string, uid?: string): UserInfo {
  return {
    name: accountUser(namespace, name),
    uid,
    groups: ['system:serviceaccounts', `system:serviceaccounts:${namespace}`, identities.authenticatedGroup],
  };
}
