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
  type: {
    type: 'text',
    values: ['elasticsearch'],
    required: true,
    meaning: 'The output type. Use it for OpenSearch too.',
  },
  ...httpFields,
  index: {
    type: 'text',
    meaning:
      'Template for the name of the data stream or index. Elasticsearch creates a data stream for names that match `logs-*-*`.',
    default: `"${elasticsearchDefaults.index}"`,
  },
  apiKey: {
    type: 'text',
    meaning: 'The Base64-encoded Elasticsearch API key, as an alternative to username and password.',
  },
  maxRequestBytes: {
    type: 'number',
    min: 1_000,
    max: 100 << 20,
    meaning: 'The maximum request size before compression. Larger batches are split.',
    default: String(elasticsearchDefaults.maxRequestBytes),
  },
} satisfies FieldsOf<ElasticsearchConfig>;

/**
 * Reports an `index` that is empty or has a forbidden first character, for which the server would refuse every event.
 */
export function indexProblem({ index }: ElasticsearchConfig): string | undefined {
  return index !== undefined && /^(?:$|[-_+])/.test(index)
    ? 'index must not be empty or begin with "-", "_" or "+"'
    : undefined;
}
