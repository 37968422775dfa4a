import type { FieldsOf } from '../../../lib/config/fields.ts';
import { type HttpConfig, httpFields } from '../http/config.ts';

/** The output for Elasticsearch and OpenSearch, through the bulk API. */
export interface ElasticsearchConfig extends HttpConfig {
  readonly type: 'elasticsearch';
  readonly index?: string | undefined;
  readonly apiKey?: string | undefined;
  readonly maxRequestBytes?: number | undefined;
}

export const elasticsearchDefaults = { index: 'logs-kubernetes-{namespace}', maxRequestBytes: 10_000_000 } as const;

export const elasticsearchFields = {
  type: { type: 'text', values: ['elasticsearch'], required: true, meaning: 'Which protocol; for OpenSearch, too.' },
  ...httpFields,
  index: {
    type: 'text',
    meaning: 'Data stream or index, by source. Elasticsearch makes a data stream of each name like `logs-*-*`.',
    default: `"${elasticsearchDefaults.index}"`,
  },
  apiKey: { type: 'text', meaning: 'API key, as Elasticsearch shows it encoded, instead of a user.' },
  maxRequestBytes: {
    type: 'number',
    min: 1_000,
    max: 100 << 20,
    meaning: 'Larger batches are split; measured before compression.',
    default: String(elasticsearchDefaults.maxRequestBytes),
  },
} satisfies FieldsOf<ElasticsearchConfig>;

/** Rejects index names for which the server would refuse every event. */
export function indexProblem({ index }: ElasticsearchConfig): string | undefined {
  return index !== undefined && /^(?:$|[-_+])/.test(index)
    ? 'index must not be empty or begin with -, _ or +'
    : undefined;
}
