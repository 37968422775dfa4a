/**
 * Serves the logs of deleted pods from the nodes that still have them. Both routes require permission to read
 * `pods/log`.
 *
 * - `GET /trimast/logs/removed?namespace=shop&labelSelector=app%3Dweb&name=web-1` lists the pods, newest first. Without
 *   a namespace, it covers all namespaces.
 * - `GET /trimast/logs/removed/NODE/ID/CONTAINER?namespace=shop&tailLines=10` returns a log, and takes the parameters
 *   of `pods/log`.
 */
import type { ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import type { Node } from '../api/generated/types/core-v1.ts';
import { matchesLabels, parseLabelSelector } from '../api/meta/label-selector.ts';
import { ApiError } from '../api/status.ts';
import { resources } from '../api/types.ts';
import type { Exchange } from '../apiserver/http/exchange.ts';
import { decodeSegment } from '../apiserver/http/request-info.ts';
import type { ResourceApi } from '../apiserver/resource-api.ts';
import { nodeEndpoint } from '../apiserver/streaming/agent-endpoint.ts';
import type { AgentClient } from '../apiserver/streaming/index.ts';
import type { ApiClient } from '../client/types.ts';
import type { RemovedPod } from '../log-agent/index.ts';

export const removedLogsPath = '/trimast/logs/removed';
const answerTimeoutMs = 10_000;

export interface RemovedLogsOptions {
  readonly api: Pick<ResourceApi, 'authorize'>;
  readonly client: Pick<ApiClient, 'list'>;
  readonly agents: Pick<AgentClient, 'get'>;
}

/** A deleted pod and the node that has its log. */
export type FoundPod = Omit<RemovedPod, 'folder'> & { readonly node: string };

/**
 * Resolves when the response has been sent.
 * @throws ApiError
 */
export async function answerRemovedLogs(options: RemovedLogsOptions, exchange: Exchange): Promise<void> {
  const { pathname, searchParams: query } = exchange.url;
  const namespace = query.get('namespace') || undefined;
  const name = query.get('name') || undefined;
  const target = { resource: resources.pods, subresource: 'log', namespace, name };
  await options.api.authorize({ user: exchange.context.user }, target, 'get');
  const isAskedFor = (pod: FoundPod) =>
    (namespace === undefined || pod.namespace === namespace) && (name === undefined || pod.name === name);
  const [node, id, container] = pathname
    .slice(removedLogsPath.length + 1)
    .split('/')
    .map(decodeSegment);
  if (!node) {
    const selector = parseLabelSelector(query.get('labelSelector') ?? '');
    const pods = await findPods(options);
    const items = pods
      .filter(isAskedFor)
      .filter((pod) => matchesLabels(selector, pod.labels))
      .sort((a, b) => b.removedAtMs - a.removedAtMs);
    return exchange.sendJson(200, { items });
  }
  const [endpoint] = (await nodesOf(options)).filter(({ nodeName }) => nodeName === node);
  if (!endpoint) throw new ApiError('NotFound', `there is no node "${node}", or it has not reported an address`);
  const known = await podsOn(options, endpoint);
  // The caller may be authorized for only one namespace or pod, so the ID must belong to a pod that the query covers.
  if (!known.some((pod) => pod.id === id && isAskedFor(pod)))
    throw new ApiError('NotFound', `node "${node}" has no log of that pod`);
  const path = `/removedLogs/${encodeURIComponent(id ?? '')}/${encodeURIComponent(container ?? '')}?${query}`;
  const answer = await options.agents.get(endpoint, { method: 'GET', path, headers: {} });
  const response = exchange.response as ServerResponse;
  response.writeHead(200, { 'content-type': 'text/plain' });
  await pipeline(answer, response);
}

type Endpoint = ReturnType<typeof nodeEndpoint>;

async function nodesOf({ client }: RemovedLogsOptions): Promise<Endpoint[]> {
  const { items } = await client.list<Node>(resources.nodes, { resourceVersion: '0' });
  return items.flatMap((node) => {
    try {
      return [nodeEndpoint(node, node.metadata!.name!)];
    } catch {
      // The node has not reported an address yet.
      return [];
    }
  });
}

/** Skips nodes whose request fails or times out, so that the other nodes' pods are still listed. */
async function findPods(options: RemovedLogsOptions): Promise<FoundPod[]> {
  const answers = await Promise.all((await nodesOf(options)).map((one) => podsOn(options, one).catch(() => [])));
  return answers.flat();
}

async function podsOn({ agents }: RemovedLogsOptions, endpoint: Endpoint): Promise<FoundPod[]> {
  const signal = AbortSignal.timeout(answerTimeoutMs);
  const answer = await agents.get(endpoint, { method: 'GET', path: '/removedLogs', headers: {}, signal });
  const pods = (await json(answer)) as Omit<RemovedPod, 'folder'>[];
  return pods.map((pod) => ({ ...pod, node: endpoint.nodeName }));
}
