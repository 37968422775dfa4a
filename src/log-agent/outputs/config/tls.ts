/**
 * The CAs trusted for a receiver, and the agent's client certificate. The values are PEM text, not paths, because they
 * come from Secrets and ConfigMaps.
 */
import type { FieldsOf } from '../../../lib/config/fields.ts';
import type { Trust } from '../../../lib/outgoing/index.ts';

export interface TlsConfig {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

export const tlsFields = {
  ca: { type: 'text', meaning: 'The CA certificates to trust, in PEM format.', default: "the machine's" },
  cert: {
    type: 'text',
    meaning: "The agent's client certificate in PEM format, for receivers that require mutual TLS.",
  },
  key: { type: 'text', meaning: 'The private key of the client certificate, in PEM format.' },
} satisfies FieldsOf<TlsConfig>;

export function trustOf({ ca, cert, key }: TlsConfig = {}): Trust {
  return {
    ...(ca !== undefined && { ca }),
    ...(cert !== undefined && key !== undefined && { identity: { cert: Buffer.from(cert), key: Buffer.from(key) } }),
  };
}
