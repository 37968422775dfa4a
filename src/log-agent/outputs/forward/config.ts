import { type FieldsOf, largest } from '../../../lib/config/fields.ts';
import { type TlsConfig, tlsFields } from '../config/tls.ts';

/** The output for Fluentd's forward protocol v1: Fluentd, Fluent Bit, the OpenTelemetry collector and others. */
export interface ForwardConfig {
  readonly type: 'forward';
  readonly servers: readonly string[];
  readonly tag?: string | undefined;
  readonly compression?: 'gzip' | 'none' | undefined;
  readonly acknowledge?: boolean | undefined;
  readonly acknowledgeTimeoutMs?: number | undefined;
  readonly sharedKey?: string | undefined;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly tls?: TlsConfig | undefined;
}

export const forwardDefaults = {
  tag: 'kube.{namespace}.{pod}.{container}',
  acknowledgeTimeoutMs: 20_000,
} as const;

export const forwardFields = {
  type: { type: 'text', values: ['forward'], required: true, meaning: 'Which protocol.' },
  servers: {
    type: 'list',
    of: { type: 'address' },
    notEmpty: true,
    required: true,
    meaning:
      'The receivers, as HOST:PORT; the usual port is 24224. Each agent sends to one receiver, and switches to the next if it fails.',
  },
  tag: { type: 'text', meaning: "Template for the events' tag.", default: `"${forwardDefaults.tag}"` },
  compression: { type: 'text', values: ['gzip', 'none'], meaning: 'How batches are compressed.', default: '"gzip"' },
  acknowledge: {
    type: 'boolean',
    meaning: 'Whether the receiver must acknowledge each batch. If false, lines can be lost when a connection breaks.',
    default: 'true',
  },
  acknowledgeTimeoutMs: {
    type: 'number',
    min: 100,
    max: largest,
    meaning: 'The initial time to wait for an acknowledgment before the agent switches to the next receiver.',
    default: String(forwardDefaults.acknowledgeTimeoutMs),
  },
  sharedKey: { type: 'text', meaning: "The receiver's shared key." },
  username: { type: 'text', meaning: 'User name, for receivers that require one in addition to the shared key.' },
  password: { type: 'text', meaning: "The user's password." },
  tls: { type: 'object', fields: tlsFields, meaning: "Enables TLS; `{}` trusts the machine's CAs." },
} satisfies FieldsOf<ForwardConfig>;
