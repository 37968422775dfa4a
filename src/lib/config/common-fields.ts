/** Fields shared by several configuration files. */
import type { TlsFiles } from '../grpc/service.ts';
import type { FieldsOf } from './fields.ts';

export const clientTlsFields = {
  caFile: { type: 'path', exists: true, required: true, meaning: 'Cluster CA certificate, PEM.' },
  certFile: {
    type: 'path',
    exists: true,
    required: true,
    meaning: 'Certificate, PEM. Reloaded when the file changes.',
  },
  keyFile: { type: 'path', exists: true, required: true, meaning: 'Private key of the certificate, PEM.' },
} satisfies FieldsOf<TlsFiles>;
