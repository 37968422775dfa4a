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
    meaning: 'Receivers; the usual port is 24224. Each agent uses one of them, and the next when that fails.',
  },
  tag: { type: 'text', meaning: 'Tag of the events, by their source.', default: `"${forwardDefaults.tag}"` },
  compression: { type: 'text', values: ['gzip', 'none'], meaning: 'How batches are compressed.', default: '"gzip"' },
  acknowledge: {
    type: 'boolean',
    meaning: 'The receiver confirms each batch. Without it lines are lost when a connection breaks.',
    default: 'true',
  },
  acknowledgeTimeoutMs: {
    type: 'number',
    min: 100,
    max: largest,
    meaning: 'A receiver that confirms nothing for so long is left for the next.',
    default: String(forwardDefaults.acknowledgeTimeoutMs),
  },
  sharedKey: { type: 'text', meaning: "The receiver's shared key." },
  username: { type: 'text', meaning: 'User, for receivers that want one besides the shared key.' },
  password: { type: 'text', meaning: "The user's password." },
  tls: { type: 'object', fields: tlsFields, meaning: 'With TLS; `{}` believes the authorities of the machine.' },
} satisfies FieldsOf<ForwardConfig>;
