/** The `apiServer` section of a master's configuration. Relative paths are resolved against the configuration file. */

import type { OptionalKinds } from '../api/registry.ts';
import { type AdmissionConfig, checkAdmissionConfig } from './admission/config.ts';
import type { AuditConfig } from './audit/index.ts';
import type { AnonymousAccess } from './authentication/anonymous.ts';
import type { OidcConfig } from './authentication/oidc.ts';
import type { TokenWebhookConfig } from './authentication/webhook.ts';
import type { AuthorizationWebhookConfig } from './authorization/webhook.ts';
import type { TracingConfig } from './tracing/index.ts';

export interface ApiServerConfig extends OptionalKinds {
  /** Audit logging. If absent, nothing is audited. */
  readonly audit?: AuditConfig | undefined;
  /** Request tracing. If absent, nothing is traced. */
  readonly tracing?: TracingConfig | undefined;
  /** Encryption at rest. If absent, Secrets are encrypted with keys that the cluster manages. */
  readonly encryption?: EncryptionConfig | undefined;
  readonly admission?: AdmissionConfig | undefined;
  /** Pods' default tokens stay valid for a year instead of an hour. Default true. */
  readonly extendServiceAccountTokens?: boolean | undefined;
  /** Anonymous access, and authenticators in addition to certificates, service account tokens and bootstrap tokens. */
  readonly authentication?: {
    /** What callers without credentials may do. Default `rbac`. */
    readonly anonymous?: AnonymousAccess | undefined;
    readonly oidc?: readonly OidcConfig[] | undefined;
    readonly webhook?: TokenWebhookConfig | undefined;
  };
  /** Authorizers in addition to RBAC and the node authorizer. */
  readonly authorization?: { readonly webhooks?: readonly AuthorizationWebhookConfig[] | undefined };
}

export interface EncryptionConfig {
  /**
   * The keys that wrap the cluster's data keys: lines of at least 32 characters, the same on every master. Defaults to
   * `serviceAccountKeyFile`.
   */
  readonly keyFile?: string | undefined;
  /** A Kubernetes `EncryptionConfiguration`, which selects resources and keys. It is reloaded when it changes. */
  readonly configurationFile?: string | undefined;
}

/**
 * Makes paths absolute: every string field whose name ends in `File`, and the audit log's path.
 *
 * @throws Error if the configuration is invalid
 */
export function resolveApiServerConfig(config: ApiServerConfig, path: (value: string) => string): ApiServerConfig {
  const { mutatingAdmissionPolicies: policies = false } = config;
  if (typeof policies !== 'boolean') {
    throw new Error(`mutatingAdmissionPolicies must be true or false, but is ${JSON.stringify(policies)}`);
  }
  checkAdmissionConfig(config.admission ?? {});
  return resolved(config, path) as ApiServerConfig;
}

function resolved(value: unknown, path: (value: string) => string, name = ''): unknown {
  if (typeof value === 'string') {
    const isPath = name.endsWith('File') || (name === 'path' && value !== '-');
    return isPath ? path(value) : value;
  }
  if (Array.isArray(value)) return value.map((item) => resolved(item, path));
  if (value === null || typeof value !== 'object') return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, resolved(inner, path, key)]));
}
