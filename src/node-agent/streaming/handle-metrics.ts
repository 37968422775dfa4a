/** The agent's `/metrics` routes, in the Prometheus text format. `../stats/` collects the values. */
import type { ServerResponse } from 'node:http';

const kindByPath = {
  metrics: 'process',
  'metrics/resource': 'resource',
  'metrics/cadvisor': 'cadvisor',
  'metrics/probes': 'probes',
  'metrics/slis': 'slis',
} as const;

export type MetricsPath = keyof typeof kindByPath;
export type MetricsKind = (typeof kindByPath)[MetricsPath];

export async function handleMetrics(
  source: { metrics(kind: MetricsKind): Promise<string> },
  path: MetricsPath,
  response: ServerResponse,
): Promise<void> {
  const body = await source.metrics(kindByPath[path]);
  response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' }).end(body);
}
