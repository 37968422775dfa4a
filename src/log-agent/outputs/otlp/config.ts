import type { FieldsOf } from '../../../lib/config/fields.ts';
import { type HttpConfig, httpFields } from '../http/config.ts';

/** The OTLP output, for the OpenTelemetry collector, Loki, Elasticsearch and most hosted services. */
export interface OtlpConfig extends HttpConfig {
  readonly type: 'otlp';
  readonly protocol?: 'grpc' | 'http' | undefined;
  readonly maxRequestBytes?: number | undefined;
}

/** Below the collector's default gRPC message limit of 4 MiB. */
export const defaultMaxRequestBytes = 4_000_000;

export const otlpFields = {
  type: { type: 'text', values: ['otlp'], required: true, meaning: 'Which protocol.' },
  ...httpFields,
  protocol: {
    type: 'text',
    values: ['grpc', 'http'],
    meaning:
      'The transport: gRPC (usually port 4317), or protobuf over HTTP (usually port 4318 and the path `/v1/logs`).',
    default: '"grpc"',
  },
  maxRequestBytes: {
    type: 'number',
    min: 1_000,
    max: 64 << 20,
    meaning: 'The maximum request size before compression. Larger batches are split.',
    default: String(defaultMaxRequestBytes),
  },
} satisfies FieldsOf<OtlpConfig>;
