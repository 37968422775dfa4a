/**
 * Authorizes a request by sending a SubjectAccessReview to a webhook, and caches the result (Kubernetes, "Webhook
 * Mode").
 */

import { ExpiringCache } from '../../lib/cache/expiring-cache.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { type EndpointConfig, HttpsEndpoint } from '../outgoing/https-endpoint.ts';
import type { Attributes, Authorizer, Decision } from '../types.ts';

export interface AuthorizationWebhookConfig extends EndpointConfig {
  /** `first` runs the webhook before RBAC, so that it can deny what roles allow. Default `last`. */
  readonly position?: 'first' | 'last' | undefined;
  /** The decision if the call to the webhook fails. Default `NoOpinion`. */
  readonly failurePolicy?: 'NoOpinion' | 'Deny' | undefined;
  /** The timeout of a call to the webhook. Default 3,000. */
  readonly timeoutMs?: number | undefined;
  /** How long a decision that allows a request is cached. Default 300. */
  readonly authorizedSeconds?: number | undefined;
  /** How long a denial or a "no opinion" from the webhook is cached. Failed calls are not cached. Default 30. */
  readonly unauthorizedSeconds?: number | undefined;
}

const defaultTimeoutMs = 3_000;
const maxCached = 10_000;

interface ReviewStatus {
  readonly allowed?: boolean;
  readonly denied?: boolean;
  readonly reason?: string;
}

/** @throws Error for a configuration that cannot be used */
export function webhookAuthorizer(config: AuthorizationWebhookConfig, clock: Clock, logger: Logger): Authorizer {
  const endpoint = new HttpsEndpoint(config);
  const known = new ExpiringCache<Decision>(maxCached, clock);
  const { timeoutMs = defaultTimeoutMs, authorizedSeconds = 300, unauthorizedSeconds = 30 } = config;
  return {
    async authorize(attributes) {
      const spec = reviewSpec(attributes);
      const key = JSON.stringify(spec);
      const kept = known.get(key);
      if (kept) return kept;
      const review = { kind: 'SubjectAccessReview', apiVersion: 'authorization.k8s.io/v1', metadata: {}, spec };
      let status: ReviewStatus;
      try {
        status = ((await endpoint.review(review, timeoutMs)) as { status?: ReviewStatus } | undefined)?.status ?? {};
      } catch (error) {
        logger.warn(
          { webhook: endpoint.url.host, error: String(error) },
          'the call to the authorization webhook failed',
        );
        return { allowed: false, reason: '', ...(config.failurePolicy === 'Deny' && { final: true }) };
      }
      const { allowed = false, denied = false, reason = '' } = status;
      const decision: Decision = allowed
        ? { allowed: true }
        : { allowed: false, reason, ...(denied && { final: true }) };
      known.set(key, decision, (allowed ? authorizedSeconds : unauthorizedSeconds) * 1000);
      return decision;
    },
  };
}

function reviewSpec({ user, verb, resource, subresource, namespace, name, path }: Attributes): object {
  const { group = '', version = '', resource: plural = '' } = resource ?? {};
  return {
    user: user.name,
    ...(user.uid && { uid: user.uid }),
    groups: user.groups,
    ...(user.extra && { extra: user.extra }),
    ...(resource
      ? {
          resourceAttributes: {
            verb,
            group,
            version,
            resource: plural,
            ...(subresource && { subresource }),
            ...(namespace && { namespace }),
            ...(name && { name }),
          },
        }
      : { nonResourceAttributes: { verb, path } }),
  };
}
