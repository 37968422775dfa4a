/** Handles HTTP/1.1 protocol upgrades for exec, attach, port-forward, log, proxy and watch. All others are rejected. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { ApiError } from '../../api/status.ts';
import { STATUS_CODES } from '../../lib/http/node-http.ts';
import { resourceNotServed } from '../errors.ts';
import type { UpgradeSubresource } from '../streaming-types.ts';
import type { RequestContext } from '../types.ts';
import { podForStream, proxyFor, type ResourceHandlerOptions } from './handle-resource.ts';
import { parseRequestInfo } from './request-info.ts';
import { watchOverWebSocket } from './watch-websocket.ts';

const upgradable = new Set<string | undefined>(['exec', 'attach', 'portforward', 'log'] satisfies (
  | UpgradeSubresource
  | 'log'
)[]);

/**
 * Resolves when the exchange has ended. `starting` is awaited between admission and the call to the pod or node.
 *
 * @throws ApiError, before any part of the response is written
 */
export async function handleUpgrade(
  options: ResourceHandlerOptions,
  context: RequestContext,
  url: URL,
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  starting?: () => Promise<void> | undefined,
): Promise<void> {
  const info = parseRequestInfo(request.method ?? 'GET', url.pathname, url.searchParams);
  if (info.kind === 'resource' && info.subresource === 'proxy' && info.name !== undefined) {
    const target = { resource: info.resource, subresource: 'proxy', namespace: info.namespace, name: info.name };
    const proxy = await proxyFor(options, context, target, info.verb, info.rest);
    await starting?.();
    return proxy.handleUpgrade(target, request.url ?? '/', request, socket, head, context.user);
  }
  if (info.kind === 'resource' && info.verb === 'watch' && info.subresource === undefined) {
    const { resource, namespace, name } = info;
    const target = { resource, namespace, name };
    return watchOverWebSocket(options, context, target, url.searchParams, { request, socket, head });
  }
  if (info.kind !== 'resource' || info.name === undefined || !upgradable.has(info.subresource)) {
    if (info.kind !== 'resource') throw resourceNotServed();
    throw new ApiError('BadRequest', `${url.pathname} does not accept upgraded connections`);
  }
  const { resource, subresource, namespace, name } = info;
  // Since 1.35, Kubernetes also authorizes WebSocket GETs as create: read permission must not allow running commands.
  const verb = subresource === 'log' ? 'get' : 'create';
  const target = { resource, subresource, namespace, name };
  const { pod } = await podForStream(options, { context }, target, verb, url.searchParams);
  if (!options.streaming)
    throw new ApiError(
      'ServiceUnavailable',
      'this server is not configured to serve log, exec, attach or portforward requests',
    );
  await starting?.();
  if (subresource === 'log') return options.streaming.handleLogUpgrade(context, pod, request, socket, head);
  await options.streaming.handleUpgrade(context, pod, subresource as UpgradeSubresource, request, socket, head);
}

/** How long a client has to read the response to a rejected upgrade before its socket is destroyed. */
const refusalLingerMs = 1_000;

/** Writes an error response to the raw socket and closes it. */
export function refuseUpgrade(socket: Duplex, error: ApiError): void {
  const body = JSON.stringify(error.toStatus());
  socket.end(
    `HTTP/1.1 ${error.code} ${STATUS_CODES[error.code] ?? error.reason}\r\ncontent-type: application/json\r\n` +
      `content-length: ${Buffer.byteLength(body)}\r\nconnection: close\r\n\r\n${body}`,
  );
  // Discards further input, because closing with unread bytes would reset the connection and could lose the response.
  socket.resume();
  const timer = setTimeout(() => socket.destroy(), refusalLingerMs);
  socket.once('close', () => clearTimeout(timer));
}
