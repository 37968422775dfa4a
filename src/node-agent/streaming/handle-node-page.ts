/** The node's informational endpoints: health, pods, statistics and configuration. */
import type { ServerResponse } from 'node:http';
import { ApiError } from '../../api/status.ts';
import type { KubernetesObject } from '../../api/types.ts';
import { handleMetrics, type MetricsKind } from './handle-metrics.ts';
import { isTrue } from './log-options.ts';
import type { NodePage } from './routes.ts';

export interface NodePages {
  /** Returns why the node is unhealthy, or undefined if it is healthy. */
  problem(): string | undefined;
  pods(): KubernetesObject[];
  /** Returns a selection of the agent's settings as a KubeletConfiguration. */
  configuration(): object;
  summary(onlyCpuAndMemory: boolean): Promise<object>;
  /** Returns metrics in the Prometheus text format. */
  metrics(kind: MetricsKind): Promise<string>;
}

/** @throws ApiError */
export async function handleNodePage(
  pages: NodePages | undefined,
  page: NodePage,
  query: URLSearchParams,
  response: ServerResponse,
): Promise<void> {
  const text = (body: string, type = 'text/plain') => void response.writeHead(200, { 'content-type': type }).end(body);
  const json = (body: object) => text(JSON.stringify(body), 'application/json');
  if (page === 'healthz' || page === 'healthz/ping' || page === 'healthz/syncloop') {
    const problem = page === 'healthz/ping' ? undefined : pages?.problem();
    if (problem === undefined) return text('ok');
    throw new ApiError('InternalError', `healthz check failed: ${problem}`);
  }
  if (!pages) throw new ApiError('NotFound', 'this node serves no pod list, statistics, metrics or configuration');
  switch (page) {
    case 'pods':
    case 'runningpods':
      return json({ kind: 'PodList', apiVersion: 'v1', metadata: {}, items: pages.pods() });
    case 'configz':
      return json({ kubeletconfig: pages.configuration() });
    case 'stats/summary':
      return json(await pages.summary(isTrue(query.get('only_cpu_and_memory'))));
    default:
      return handleMetrics(pages, page, response);
  }
}
