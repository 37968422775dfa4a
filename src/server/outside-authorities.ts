/** Builds the external authenticators and authorizers that the configuration names. */
import { oidcTokens } from '../apiserver/authentication/oidc.ts';
import { webhookTokens } from '../apiserver/authentication/webhook.ts';
import { webhookAuthorizer } from '../apiserver/authorization/webhook.ts';
import type { ApiServerConfig } from '../apiserver/config.ts';
import type { ResourceApiOptions } from '../apiserver/resource-api.ts';
import { systemClock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';

/**
 * `issuer` is the issuer of service account tokens, which is also this API's audience.
 * @throws Error for an unusable configuration
 */
export function outsideAuthorities(
  { authentication = {}, authorization = {} }: ApiServerConfig,
  issuer: string,
  logger: Logger,
): Pick<ResourceApiOptions, 'tokenAuthenticators' | 'otherAuthorizers'> {
  const { oidc = [], webhook } = authentication;
  const { webhooks = [] } = authorization;
  const authorizers = (place: 'first' | 'last') =>
    webhooks
      .filter(({ position = 'last' }) => position === place)
      .map((one) => webhookAuthorizer(one, systemClock, logger));
  return {
    tokenAuthenticators: [
      ...oidc.map((one) => oidcTokens(one, systemClock, [issuer])),
      ...(webhook ? [webhookTokens(webhook, [issuer], systemClock)] : []),
    ],
    otherAuthorizers: { first: authorizers('first'), last: authorizers('last') },
  };
}
