/**
 * The API server's side of pod streams. It finds the agent of the pod's node and relays bytes without parsing them,
 * because the agent terminates the protocols. The exception is a log over a WebSocket, which this server terminates.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { type Duplex, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { joinDuplexes } from '../../lib/net/join-duplexes.ts';
import { type SeatLimits, WatchSeats } from '../http/watch-seats.ts';
import type { HttpRequest, StreamingProxy, UpgradeSubresource } from '../streaming-types.ts';
import type { RequestContext } from '../types.ts';
import type { AgentClient } from './agent-client.ts';
import { agentEndpoint, type FindNode } from './agent-endpoint.ts';
import { chooseContainer } from './default-container.ts';
import { kubeletQuery } from './kubelet-query.ts';
import { acceptLogSocket, chooseLogProtocol, sendLog } from './log-websocket.ts';

/** The limits on concurrent streams on this replica. */
const limits = { total: 4_000, perUser: 2_000 };
/**
 * An agent serves at most 2,000 streams and cannot tell users apart, so each master limits a user to a quarter of that
 * per node.
 */
const defaultNodeLimits = { total: 2_000, perUser: 500 };

/** The headers of an upgrade request that are forwarded to the agent. The client's credentials are not forwarded. */
const forwardedHeaders = [
  'upgrade',
  'sec-websocket-key',
  'sec-websocket-version',
  'sec-websocket-protocol',
  'sec-websocket-extensions',
  'x-stream-protocol-version',
] as const;

/** The headers of the agent's 101 response that are returned to the client. */
const returnedHeaders: readonly [lower: string, name: string][] = [
  ['upgrade', 'Upgrade'],
  ['sec-websocket-accept', 'Sec-WebSocket-Accept'],
  ['sec-websocket-protocol', 'Sec-WebSocket-Protocol'],
  ['sec-websocket-extensions', 'Sec-WebSocket-Extensions'],
  ['x-stream-protocol-version', 'X-Stream-Protocol-Version'],
];

export interface StreamingProxyOptions {
  readonly findNode: FindNode;
  readonly agents: AgentClient;
  readonly nodeLimits?: SeatLimits | undefined;
}

export function createStreamingProxy(options: StreamingProxyOptions): StreamingProxy {
  const client = options.agents;
  const seats = new WatchSeats(limits, 'pod streams');
  const byNode = new Map<string, WatchSeats>();
  const limited = async ({ user }: RequestContext, pod: Pod, run: () => Promise<void>): Promise<void> => {
    const node = pod.spec?.nodeName ?? '';
    const ofNode =
      byNode.get(node) ?? new WatchSeats(options.nodeLimits ?? defaultNodeLimits, `streams to node "${node}"`);
    byNode.set(node, ofNode);
    try {
      await seats.during(user, () => ofNode.during(user, run));
    } finally {
      if (ofNode.isEmpty && byNode.get(node) === ofNode) byNode.delete(node);
    }
  };
  return {
    handleLog: (context, pod, request, response) =>
      // The cast is safe: the HTTP/2 compatibility API has the same methods, although the two responses share no type.
      limited(context, pod, () => proxyLog(client, options, context, pod, request, response as ServerResponse)),
    handleLogUpgrade: (context, pod, request, socket, head) =>
      limited(context, pod, () => proxyLogSocket(client, options, context, pod, request, socket, head)),
    handleUpgrade: (context, pod, subresource, request, socket, head) =>
      limited(context, pod, () => proxyUpgrade(client, options, pod, subresource, request, socket, head)),
  };
}

async function proxyLog(
  client: AgentClient,
  { findNode }: StreamingProxyOptions,
  context: RequestContext,
  pod: Pod,
  request: HttpRequest,
  response: ServerResponse,
): Promise<void> {
  const query = queryOf(request);
  const path = agentPath('containerLogs', pod, chooseContainer(pod, query.get('container') ?? undefined));
  // An unscheduled pod has an empty log, which is not an error.
  if (!pod.spec?.nodeName) {
    response.writeHead(200, { 'content-type': 'text/plain' });
    response.end();
    return;
  }
  const endpoint = await agentEndpoint(pod, findNode);
  const gone = new AbortController();
  const abort = () => gone.abort();
  response.once('close', abort);
  context.signal?.addEventListener('abort', abort, { once: true });
  try {
    const answer = await client.get(endpoint, {
      method: 'GET',
      path: `${path}?${query}`,
      headers: {},
      signal: gone.signal,
    });
    response.writeHead(200, { 'content-type': answer.headers['content-type'] ?? 'text/plain' });
    // Flushes the headers, so that `logs -f` sees the stream start before the first line.
    response.flushHeaders();
    await pipeline(answer, response);
  } catch (error) {
    if (!gone.signal.aborted) throw error;
  } finally {
    context.signal?.removeEventListener('abort', abort);
  }
}

/** `context.signal` aborts when the connection is gone. */
async function proxyLogSocket(
  client: AgentClient,
  { findNode }: StreamingProxyOptions,
  context: RequestContext,
  pod: Pod,
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): Promise<void> {
  const protocol = chooseLogProtocol(request);
  const query = queryOf(request);
  const path = agentPath('containerLogs', pod, chooseContainer(pod, query.get('container') ?? undefined));
  const gone = new AbortController();
  const abort = () => gone.abort();
  socket.once('close', abort);
  context.signal?.addEventListener('abort', abort, { once: true });
  try {
    const call = { method: 'GET', path: `${path}?${query}`, headers: {}, signal: gone.signal };
    const answer = pod.spec?.nodeName ? await client.get(await agentEndpoint(pod, findNode), call) : Readable.from([]);
    const webSocket = await acceptLogSocket(request, socket, head, protocol);
    webSocket.on('error', () => webSocket.terminate());
    try {
      await sendLog(webSocket, protocol, answer);
    } catch {
      // The agent's stream failed. A clean close would tell the client that the log is complete.
      webSocket.terminate();
    }
  } finally {
    context.signal?.removeEventListener('abort', abort);
  }
}

async function proxyUpgrade(
  client: AgentClient,
  { findNode }: StreamingProxyOptions,
  pod: Pod,
  subresource: UpgradeSubresource,
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): Promise<void> {
  const query = queryOf(request);
  const path =
    subresource === 'portforward'
      ? agentPath('portForward', pod)
      : agentPath(subresource, pod, chooseContainer(pod, query.get('container') ?? undefined));
  const endpoint = await agentEndpoint(pod, findNode);
  const agent = await client.upgrade(endpoint, {
    method: request.method ?? 'GET',
    path: `${path}?${kubeletQuery(subresource, query)}`,
    headers: { connection: 'Upgrade', ...pickHeaders(request.headers) },
  });
  const lines = returnedHeaders.flatMap(([lower, name]) =>
    [agent.headers[lower] ?? []].flat().map((value) => `${name}: ${value}`),
  );
  socket.write(`HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n${lines.join('\r\n')}\r\n\r\n`);
  if (agent.head.length > 0) agent.socket.unshift(agent.head);
  if (head.length > 0) socket.unshift(head);
  await joinDuplexes(socket, agent.socket);
}

function agentPath(kind: string, pod: Pod, container?: string): string {
  const segments = [
    kind,
    pod.metadata?.namespace ?? '',
    pod.metadata?.name ?? '',
    ...(container === undefined ? [] : [container]),
  ];
  return segments.map((segment) => `/${encodeURIComponent(segment)}`).join('');
}

function queryOf(request: HttpRequest): URLSearchParams {
  const url = request.url ?? '';
  const mark = url.indexOf('?');
  return new URLSearchParams(mark < 0 ? '' : url.slice(mark + 1));
}

function pickHeaders(headers: IncomingMessage['headers']): Record<string, string | string[]> {
  const picked: Record<string, string | string[]> = {};
  for (const name of forwardedHeaders) {
    const value = headers[name];
    if (value !== undefined) picked[name] = value;
  }
  return picked;
}
