import type { FieldsOf } from '../../../lib/config/fields.ts';
import { type HttpConfig, httpFields } from '../http/config.ts';

/** The output for Grafana Loki's push API. */
export interface LokiConfig extends HttpConfig {
  readonly type: 'loki';
  readonly tenant?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly maxRequestBytes?: number | undefined;
}

export const lokiDefaults = {
  /**
   * The node label gives each agent its own streams, so that after an outage Loki does not reject one agent's backlog
   * as too far behind another's.
   */
  labels: { namespace: '{namespace}', container: '{container}', node: '{node}' },
  maxRequestBytes: 4_000_000,
} as const;

export const lokiFields = {
  type: { type: 'text', values: ['loki'], required: true, meaning: 'Which protocol.' },
  ...httpFields,
  tenant: { type: 'text', meaning: 'The tenant ID (`X-Scope-OrgID`), for a multi-tenant Loki.' },
  labels: {
    type: 'map',
    of: { type: 'text' },
    meaning:
      'Templates for the stream labels. Keep their cardinality low; all other attributes are sent as structured metadata.',
    default: 'namespace, container and node',
  },
  maxRequestBytes: {
    type: 'number',
    min: 1_000,
    max: 100 << 20,
    meaning: 'The maximum request size before compression. Larger batches are split.',
    default: String(lokiDefaults.maxRequestBytes),
  },
} satisfies FieldsOf<LokiConfig>;

export function labelProblem({ labels }: LokiConfig): string | undefined {
  if (labels === undefined) return undefined;
  if (Object.keys(labels).length === 0)
    return 'labels must have at least one entry: Loki rejects streams without labels';
  const wrong = Object.keys(labels).find((name) => !/^[a-zA-Z_][a-zA-Z0-9_]*$/.test(name));
  return wrong === undefined
    ? undefined
    : `labels: ${JSON.stringify(wrong)} must have only letters, digits and _, and must not begin with a digit`;
}
