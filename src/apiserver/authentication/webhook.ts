/**
 * Authenticates a token by sending a TokenReview to a webhook, and caches the result (Kubernetes, "Webhook Token
 * Authentication").
 */
import { createHash } from 'node:crypto';
import { ExpiringCache } from '../../lib/cache/expiring-cache.ts';
import type { Clock } from '../../lib/clock.ts';
import { type EndpointConfig, HttpsEndpoint } from '../outgoing/https-endpoint.ts';
import { identities } from '../types.ts';
import type { TokenAuthenticator } from './index.ts';
import { TokenError, type VerifiedToken } from './service-account-tokens.ts';

export interface TokenWebhookConfig extends EndpointConfig {
  /** The timeout of a call to the webhook. Default 10,000. */
  readonly timeoutMs?: number | undefined;
  /** How long the webhook's verdict on a token is cached. Default 120. */
  readonly cacheSeconds?: number | undefined;
}

const defaultTimeoutMs = 10_000;
const defaultCacheSeconds = 120;
const maxCached = 4_096;

interface ReviewStatus {
  readonly authenticated?: boolean;
  readonly error?: string;
  readonly audiences?: readonly string[];
  readonly user?: {
    readonly username?: string;
    readonly uid?: string;
    readonly groups?: readonly string[];
    readonly extra?: Record<string, readonly string[]>;
  };
}

/**
 * `defaultAudiences` are the audiences of this API.
 *
 * @throws Error if the configuration is invalid
 */
export function webhookTokens(
  config: TokenWebhookConfig,
  defaultAudiences: readonly string[],
  clock: Clock,
): TokenAuthenticator {
  const endpoint = new HttpsEndpoint(config);
  const known = new ExpiringCache<VerifiedToken | null>(maxCached, clock);
  const { timeoutMs = defaultTimeoutMs, cacheSeconds = defaultCacheSeconds } = config;
  return async (token, audiences = defaultAudiences) => {
    // The cache key is a hash, so that tokens are not retained.
    const key = createHash('sha256')
      .update(JSON.stringify([token, audiences]))
      .digest('base64');
    const kept = known.get(key);
    if (kept !== undefined) return kept ?? undefined;
    const review = {
      kind: 'TokenReview',
      apiVersion: 'authentication.k8s.io/v1',
      metadata: {},
      spec: { token, audiences },
    };
    const answer = (await endpoint.review(review, timeoutMs).catch((cause: unknown) => {
      throw new TokenError(`the call to the token webhook failed: ${(cause as Error).message}`, { cause });
    })) as { status?: ReviewStatus } | undefined;
    const verified = verifiedOf(answer?.status ?? {}, audiences, defaultAudiences);
    known.set(key, verified ?? null, cacheSeconds * 1000);
    return verified;
  };
}

function verifiedOf(
  status: ReviewStatus,
  audiences: readonly string[],
  apiAudiences: readonly string[],
): VerifiedToken | undefined {
  const { username, uid, groups = [], extra } = status.user ?? {};
  if (!status.authenticated || !username) return undefined;
  // As in Kubernetes, a response without the field makes the token valid only for this API. Unlike there, an empty list
  // rejects the token.
  const valid = status.audiences ?? apiAudiences;
  const common = valid.filter((one) => audiences.includes(one));
  if (common.length === 0) return undefined;
  const all = [...new Set([...groups, identities.authenticatedGroup])];
  return { user: { name: username, uid, groups: all, ...(extra && { extra }) }, audiences: common };
}
