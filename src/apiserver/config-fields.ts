/**
 * The fields of `apiServer` in master.json, used for validation and for docs/reference/configuration.md. The features
 * are described in docs/reference/api-server.md.
 */

import { type FieldsOf, largest, type Value } from '../lib/config/fields.ts';
import { admissionFields } from './admission/config.ts';
import type { AuditConfig } from './audit/index.ts';
import type { LogFileConfig } from './audit/log-file.ts';
import type { AuditWebhookConfig } from './audit/webhook.ts';
import type { OidcConfig, OidcDashboardConfig } from './authentication/oidc.ts';
import type { TokenWebhookConfig } from './authentication/webhook.ts';
import type { AuthorizationWebhookConfig } from './authorization/webhook.ts';
import type { ApiServerConfig, EncryptionConfig } from './config.ts';
import type { EndpointConfig } from './outgoing/https-endpoint.ts';
import type { TracingConfig } from './tracing/index.ts';

const text: Value = { type: 'text' };
const texts: Value = { type: 'list', of: text };
const count = { type: 'number', min: 0, max: largest } as const;

const endpoint = {
  url: { type: 'text', required: true, meaning: 'HTTPS URL of the server.' },
  caFile: {
    type: 'path',
    exists: true,
    default: "the system's CAs",
    meaning: 'CA that verifies the server, PEM.',
  },
  certFile: { type: 'path', exists: true, meaning: 'Client certificate to present, PEM.' },
  keyFile: { type: 'path', exists: true, meaning: 'Private key of the client certificate, PEM.' },
  tokenFile: { type: 'path', exists: true, meaning: 'File with a bearer token to send.' },
} satisfies FieldsOf<EndpointConfig>;

const audit = {
  policyFile: {
    type: 'path',
    exists: true,
    required: true,
    meaning: 'Audit policy: YAML of kind Policy, `audit.k8s.io/v1`.',
  },
  log: {
    type: 'object',
    meaning: 'Writes events to a file as JSON lines.',
    fields: {
      path: { type: 'path', besides: /^-$/, required: true, meaning: 'Log file, or `-` for standard output.' },
      maxSizeMb: { ...count, default: '100', meaning: 'The file is rotated at this size.' },
      maxBackups: { ...count, default: '10', meaning: 'Number of rotated files to keep.' },
      maxAgeDays: { ...count, default: 'no limit', meaning: 'Maximum age of rotated files.' },
    } satisfies FieldsOf<LogFileConfig>,
  },
  webhook: {
    type: 'object',
    meaning: 'Sends events to a webhook in batches.',
    fields: {
      ...endpoint,
      maxBatchSize: { ...count, default: '400', meaning: 'Maximum number of events per request.' },
      maxWaitMs: { ...count, default: '30000', meaning: 'An incomplete batch is sent after this time.' },
    } satisfies FieldsOf<AuditWebhookConfig>,
  },
} satisfies FieldsOf<AuditConfig>;

const oidc = {
  issuer: { type: 'text', required: true, meaning: "HTTPS URL of the issuer, as in the tokens' `iss` claim." },
  audiences: { ...texts, required: true, meaning: 'Client IDs. A token must be issued for one of them.' },
  caFile: {
    type: 'path',
    exists: true,
    default: "the system's CAs",
    meaning: 'CA that verifies the server, PEM.',
  },
  usernameClaim: { type: 'text', default: '`sub`', meaning: 'Claim that holds the user name.' },
  usernamePrefix: {
    type: 'text',
    default: 'the issuer and `#`; nothing for the claim `email`',
    meaning: 'Prefix for user names; `-` for none.',
  },
  groupsClaim: { type: 'text', meaning: "Claim that holds the user's groups." },
  groupsPrefix: { type: 'text', meaning: 'Prefix for group names.' },
  requiredClaims: { type: 'map', of: text, meaning: 'Claims that must have these values.' },
  signingAlgorithms: { ...texts, default: '`["RS256"]`', meaning: 'Accepted signature algorithms.' },
  dashboard: {
    type: 'object',
    meaning: 'Lets users sign in to the dashboard through this issuer. If unset, they need a token.',
    fields: {
      addresses: {
        ...{ type: 'list', of: text, notEmpty: true, required: true },
        meaning: 'Dashboard origins, `https://HOST:PORT`. The redirect URI is `/ui/signed-in` at each.',
      },
      clientId: { type: 'text', default: 'the first of `audiences`', meaning: 'One of `audiences`.' },
      clientSecretFile: {
        type: 'path',
        exists: true,
        meaning: 'File with the client secret. If unset, the dashboard is a public client.',
      },
    } satisfies FieldsOf<OidcDashboardConfig>,
  },
} satisfies FieldsOf<OidcConfig>;

export const apiServerFields = {
  encryption: {
    type: 'object',
    meaning: 'Encryption at rest. By default, Secrets are encrypted with keys that the cluster manages.',
    fields: {
      keyFile: {
        type: 'path',
        exists: true,
        default: '`serviceAccountKeyFile`',
        meaning: 'Keys that wrap the data keys: one per line, at least 32 characters. Must match on all masters.',
      },
      configurationFile: {
        type: 'path',
        exists: true,
        meaning: "Kubernetes' EncryptionConfiguration. Reloaded when the file changes.",
      },
    } satisfies FieldsOf<EncryptionConfig>,
  },
  mutatingAdmissionPolicies: {
    type: 'boolean',
    default: 'false',
    meaning:
      'Also serves MutatingAdmissionPolicy and its binding as `v1beta1`; `v1` is always served. Must match on all masters.',
  },
  admission: {
    type: 'object',
    fields: admissionFields,
    meaning: 'Optional [admission plugins](../security/hardening.md#admission). Must match on all masters.',
  },
  extendServiceAccountTokens: {
    type: 'boolean',
    default: 'true',
    meaning: "Keeps a pod's default token valid for a year instead of an hour, for clients that never reload it.",
  },
  audit: { type: 'object', fields: audit, meaning: 'Audit logging. Off if unset.' },
  tracing: {
    type: 'object',
    meaning: 'Exports request spans as OTLP over HTTP. Off if unset.',
    fields: {
      ...endpoint,
      samplingRatePerMillion: {
        ...count,
        default: '0',
        meaning:
          'Sampling rate for requests without a `traceparent`. A request with one is traced only if it is marked as sampled.',
      },
    } satisfies FieldsOf<TracingConfig>,
  },
  authentication: {
    type: 'object',
    meaning: 'Anonymous access, and additional authenticators: OIDC issuers and a token webhook.',
    fields: {
      anonymous: {
        type: 'text',
        values: ['rbac', 'health'],
        default: '`rbac`',
        meaning:
          'Access without credentials: `rbac` allows what roles grant, and `health` only health checks and `trimast join`.',
      },
      oidc: { type: 'list', of: { type: 'object', fields: oidc }, meaning: 'Issuers of ID tokens.' },
      webhook: {
        type: 'object',
        meaning: 'Webhook that authenticates tokens with a TokenReview.',
        fields: {
          ...endpoint,
          timeoutMs: { ...count, default: '10000', meaning: 'Request timeout.' },
          cacheSeconds: { ...count, default: '120', meaning: 'Cache lifetime of a response.' },
        } satisfies FieldsOf<TokenWebhookConfig>,
      },
    } satisfies FieldsOf<NonNullable<ApiServerConfig['authentication']>>,
  },
  authorization: {
    type: 'object',
    meaning: 'Authorizers in addition to RBAC.',
    fields: {
      webhooks: {
        type: 'list',
        meaning: 'Webhooks that authorize requests with a SubjectAccessReview.',
        of: {
          type: 'object',
          fields: {
            ...endpoint,
            position: {
              type: 'text',
              values: ['first', 'last'],
              default: '`last`',
              meaning: 'With `first`, the webhook runs before RBAC and can deny what RBAC allows.',
            },
            failurePolicy: {
              type: 'text',
              values: ['NoOpinion', 'Deny'],
              default: '`NoOpinion`',
              meaning: 'The decision when the webhook fails.',
            },
            timeoutMs: { ...count, default: '3000', meaning: 'Request timeout.' },
            authorizedSeconds: { ...count, default: '300', meaning: 'How long a decision to allow is cached.' },
            unauthorizedSeconds: { ...count, default: '30', meaning: 'How long any other decision is cached.' },
          } satisfies FieldsOf<AuthorizationWebhookConfig>,
        },
      },
    } satisfies FieldsOf<NonNullable<ApiServerConfig['authorization']>>,
  },
} satisfies FieldsOf<ApiServerConfig>;
