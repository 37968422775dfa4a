import type { FieldsOf } from '../../../lib/config/fields.ts';
import { type TlsConfig, tlsFields } from '../config/tls.ts';

/** The output for syslog servers (RFC 5424). */
export interface SyslogConfig {
  readonly type: 'syslog';
  readonly server: string;
  readonly transport?: 'tcp' | 'tls' | 'udp' | undefined;
  readonly facility?: number | undefined;
  readonly maxMessageBytes?: number | undefined;
  readonly tls?: TlsConfig | undefined;
}

/** After a frame of more than 200,000 bytes, rsyslog by default loses the framing of the whole connection. */
export const defaultMaxMessageBytes = 190_000;

export const syslogFields = {
  type: { type: 'text', values: ['syslog'], required: true, meaning: 'Which protocol.' },
  server: { type: 'address', required: true, meaning: 'The server; usual ports are 514 (UDP), 601 (TCP), 6514 (TLS).' },
  transport: {
    type: 'text',
    values: ['tcp', 'tls', 'udp'],
    meaning: 'The transport. Over TCP and TLS each message is preceded by its length.',
    default: '"tcp"',
  },
  facility: {
    type: 'number',
    min: 0,
    max: 23,
    meaning: 'Facility by number, such as 16 for local0.',
    default: '1 (user)',
  },
  maxMessageBytes: {
    type: 'number',
    min: 1_024,
    max: 16 << 20,
    meaning: "The maximum message size. A longer event is split into several messages. Set this to the server's limit.",
    default: `${defaultMaxMessageBytes}; at most 65000 over UDP`,
  },
  tls: { type: 'object', fields: tlsFields, meaning: 'TLS settings, used if `transport` is `tls`.' },
} satisfies FieldsOf<SyslogConfig>;
