/**
 * Serves the `proxy` subresource of pods, services and nodes, for any HTTP method, any subpath and upgraded
 * connections.
 */

import { lookup } from 'node:dns/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import type { Node, Pod, Service } from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { anonymousUser } from '../authentication/index.ts';
import { resourceNotServed } from '../errors.ts';
import { type SeatLimits, WatchSeats } from '../http/watch-seats.ts';
import type { AgentClient } from '../streaming/agent-client.ts';
import { nodeEndpoint } from '../streaming/agent-endpoint.ts';
import type { HttpRequest, HttpResponse } from '../streaming-types.ts';
import type { NamedTarget } from '../target.ts';
import type { UserInfo } from '../types.ts';
import { forwardRequest, forwardUpgrade, type Upstream } from './forward.ts';
import {
  addressNotAllowed,
  isGlobalUnicast,
  nodeAddress,
  type ProxyName,
  parseProxyName,
  podAddress,
} from './locate.ts';
import { type DialPod, dialTcp, type PodAddress, podDialer, unreachable } from './pod-dialer.ts';
import { rewriteAnswers } from './rewrite.ts';
import { servicePod } from './service-pod.ts';

export { type ConnectService, type ServicePort, serviceConnector } from './service-connector.ts';
export type { DialPod, PodAddress };
export { podDialer };

/** The limits on concurrent proxied requests on this replica. */
const defaultLimits = { total: 4_000, perUser: 2_000 };
const handshakeTimeoutMs = 10_000;
const endpointSlices = { group: 'discovery.k8s.io', version: 'v1', resource: 'endpointslices' } as const;

export interface ResourceProxy {
  /**
   * The caller must already be authorized. `path` is raw and includes the query.
   *
   * @throws ApiError, before any part of the response is written
   */
  handle(
    target: NamedTarget,
    path: string,
    request: HttpRequest,
    response: HttpResponse,
    signal: AbortSignal,
    user?: UserInfo,
  ): Promise<void>;
  handleUpgrade(
    target: NamedTarget,
    path: string,
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
    user?: UserInfo,
  ): Promise<void>;
}

export interface ResourceProxyOptions {
  /** A client with this master's identity. */
  readonly client: ApiClient;
  readonly agents: AgentClient;
  readonly dial: DialPod;
  readonly random: () => number;
  readonly limits?: SeatLimits | undefined;
  /**
   * Checks that the caller may request this path from an agent. The agent cannot check that, because it sees only the
   * master's certificate.
   *
   * @throws ApiError
   */
  readonly authorizeAgentCall?: ((call: AgentCall) => Promise<void>) | undefined;
}

export interface AgentCall {
  readonly user: UserInfo;
  readonly node: string;
  readonly method: string;
  /** The path and query, exactly as the agent receives them. */
  readonly path: string;
}

const rootOf = /^(\/+api\/+v1\/+(?:namespaces\/+[^/]+\/+)?[^/]+\/+[^/]+\/+proxy)(\/.*)?$/;

/**
 * Splits a path into the proxy root and the part below it. `below` is undefined for the root without a trailing slash.
 */
export function splitProxyPath(path: string): { readonly root: string; readonly below: string | undefined } {
  const match = rootOf.exec(path);
  if (!match) throw resourceNotServed();
  return { root: match[1]!, below: match[2] };
}

export function createResourceProxy(options: ResourceProxyOptions): ResourceProxy {
  const seats = new WatchSeats(options.limits ?? defaultLimits, 'proxied requests');
  const reach = async (target: NamedTarget, url: string, method: string, user: UserInfo, signal?: AbortSignal) => {
    const [path = '', query] = split(url);
    const { root, below = '/' } = splitProxyPath(path);
    const name = parseProxyName(target.name, target.resource.resource.slice(0, -1));
    const call = { user, node: name.name, method, path: `${below}${query}` };
    const { socket, host } = await connectTo(options, target, name, call, signal);
    const upstream: Upstream = {
      socket,
      host,
      path: call.path,
      headers: { 'x-forwarded-uri': path, 'accept-encoding': 'identity' },
    };
    return { upstream, root };
  };
  return {
    handle: (target, url, request, response, signal, user = anonymousUser) =>
      seats.during(user, async () => {
        const [path = '', query] = split(url);
        const isRead = request.method === 'GET' || request.method === 'HEAD';
        if (isRead && splitProxyPath(path).below === undefined) {
          // Without the trailing slash, the page's relative links would resolve outside the proxy.
          (response as ServerResponse).writeHead(301, { location: `${path}/${query}` });
          response.end();
          return;
        }
        const { upstream, root } = await reach(target, url, request.method ?? 'GET', user, signal);
        await forwardRequest(request, response, upstream, signal, rewriteAnswers(root, upstream.host));
      }),
    handleUpgrade: (target, url, request, socket, head, user = anonymousUser) =>
      seats.during(user, async () => {
        const { upstream } = await reach(target, url, request.method ?? 'GET', user);
        await forwardUpgrade(request, socket, head, upstream);
      }),
  };
}

function split(url: string): [path: string, query: string] {
  const mark = url.indexOf('?');
  return mark < 0 ? [url, ''] : [url.slice(0, mark), url.slice(mark)];
}

async function connectTo(
  { client, agents, dial, random, authorizeAgentCall }: ResourceProxyOptions,
  { resource, namespace }: NamedTarget,
  proxyName: ProxyName,
  call: AgentCall,
  signal: AbortSignal | undefined,
): Promise<{ socket: Duplex; host: string }> {
  const key = { namespace, name: proxyName.name };
  const fresh = { resourceVersion: '0' };
  switch (resource.resource) {
    case 'pods': {
      const address = podAddress(await client.get<Pod>(resources.pods, key, fresh), proxyName);
      return secured(await dial(address, signal), address, proxyName);
    }
    case 'services': {
      const service = await client.get<Service>(resources.services, key, fresh);
      const labelSelector = `kubernetes.io/service-name=${proxyName.name}`;
      const slices = await client.list<EndpointSlice>(endpointSlices, {
        namespace,
        labelSelector,
        resourceVersion: '0',
      });
      const address = await servicePod(client, service, proxyName.port, slices.items, random());
      return secured(await dial(address, signal), address, proxyName);
    }
    case 'nodes': {
      const node = await client.get<Node>(resources.nodes, { name: proxyName.name }, fresh);
      const { ip, port } = nodeAddress(node, proxyName);
      if (port !== undefined)
        return secured(await dialTcp(await allowedAddress(ip), port, signal), { ip, port }, proxyName);
      await authorizeAgentCall?.(call);
      const endpoint = nodeEndpoint(node, proxyName.name);
      return { socket: await agents.connect(endpoint), host: `${endpoint.host}:${endpoint.port}` };
    }
    default:
      throw resourceNotServed();
  }
}

/**
 * Resolves a node's address, and rejects it unless it is global unicast. A node reports its own address, which may be a
 * host name.
 *
 * @throws ApiError BadRequest, ServiceUnavailable
 */
async function allowedAddress(host: string): Promise<string> {
  const { address } = await lookup(host).catch((error: Error) => {
    throw unreachable(error.message, error);
  });
  if (!isGlobalUnicast(address)) throw addressNotAllowed();
  return address;
}

/**
 * Starts TLS for https targets. As in Kubernetes, the target's certificate is not verified, because the name to expect
 * in it is unknown.
 */
async function secured(
  socket: Duplex,
  { ip, port }: Pick<PodAddress, 'ip' | 'port'>,
  { scheme }: ProxyName,
): Promise<{ socket: Duplex; host: string }> {
  const host = `${ip.includes(':') ? `[${ip}]` : ip}:${port}`;
  if (scheme === 'http') return { socket, host };
  return { socket: await startTls(socket, { rejectUnauthorized: false }), host };
}

/**
 * Starts a TLS client on an existing connection.
 *
 * @throws ApiError ServiceUnavailable
 */
export function startTls(socket: Duplex, options: ConnectionOptions): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const tls = connectTls({ ...options, socket, ALPNProtocols: ['http/1.1'] });
    const timer = setTimeout(() => tls.destroy(new Error('TLS handshake timeout')), handshakeTimeoutMs);
    const fail = (error: Error) => {
      clearTimeout(timer);
      socket.destroy();
      reject(unreachable(error.message, error));
    };
    tls.once('error', fail);
    tls.once('secureConnect', () => {
      clearTimeout(timer);
      tls.off('error', fail);
      resolve(tls);
    });
  });
}
