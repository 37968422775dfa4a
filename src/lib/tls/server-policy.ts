/**
 * The TLS versions and cipher suites that the listeners of this process accept. The policy is set once, at the start.
 * Threads that start later inherit it. Outgoing connections are not affected.
 */
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import type { Field, FieldsOf } from '../config/fields.ts';

export interface TlsPolicy {
  /** Default `1.2`. */
  readonly minVersion?: '1.2' | '1.3' | undefined;
  /** IANA names of TLS 1.2 suites. Default: those with forward secrecy and authenticated encryption. */
  readonly cipherSuites?: readonly string[] | undefined;
}

/**
 * The options for `tls.createServer`. Also pass them to `setSecureContext`, which resets every option that it is not
 * given.
 */
export interface ServerTlsOptions {
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  readonly ciphers?: string;
}

/** The policy of new clusters. */
export const defaultTlsPolicy: TlsPolicy = { minVersion: '1.2' };

/** Maps IANA names, which Kubernetes flags use, to OpenSSL names. */
const strongSuites: Readonly<Record<string, string>> = {
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: 'ECDHE-ECDSA-AES128-GCM-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 'ECDHE-RSA-AES128-GCM-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: 'ECDHE-ECDSA-AES256-GCM-SHA384',
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-RSA-CHACHA20-POLY1305',
};
const suites: Readonly<Record<string, string>> = {
  ...strongSuites,
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: 'ECDHE-ECDSA-AES128-SHA',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: 'ECDHE-RSA-AES128-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: 'ECDHE-ECDSA-AES256-SHA',
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: 'ECDHE-RSA-AES256-SHA',
};
/**
 * The TLS 1.3 suites are always enabled, so that no policy can keep the members of a cluster from reaching each other.
 */
const tls13Suites = ['TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256', 'TLS_AES_128_GCM_SHA256'];
const environmentKey = 'trimast.serverTls';

export const tlsPolicyField = {
  type: 'object',
  default:
    'TLS 1.2 and later with the Node.js default ciphers, which include CBC; `init`, `join` and `up` set this field',
  meaning: "The TLS versions and cipher suites that this process's listeners [accept](../security/hardening.md#tls).",
  fields: {
    minVersion: { type: 'text', values: ['1.2', '1.3'], default: '`1.2`', meaning: 'The oldest accepted TLS version.' },
    cipherSuites: {
      type: 'list',
      of: { type: 'text', values: Object.keys(suites) },
      notEmpty: true,
      default: 'ECDHE with AES-GCM or ChaCha20-Poly1305',
      meaning: 'Cipher suites for TLS 1.2. The TLS 1.3 suites are always enabled.',
    },
  } satisfies FieldsOf<TlsPolicy>,
} satisfies Field;

/**
 * Sets the policy of this process. Call it before the first listener or thread starts. The caller must have validated
 * `policy` against {@link tlsPolicyField}.
 */
export function useTlsPolicy(policy: TlsPolicy | undefined): void {
  const names = policy?.cipherSuites ?? Object.keys(strongSuites);
  const options: ServerTlsOptions = {
    minVersion: `TLSv${policy?.minVersion ?? '1.2'}`,
    ...(policy && { ciphers: [...tls13Suites, ...names.map((name) => suites[name])].join(':') }),
  };
  setEnvironmentData(environmentKey, options);
}

export function serverTls(): ServerTlsOptions {
  return (getEnvironmentData(environmentKey) as ServerTlsOptions | undefined) ?? { minVersion: 'TLSv1.2' };
}
