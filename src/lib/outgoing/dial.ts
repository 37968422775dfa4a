/** Connects to a host and port, directly or through an HTTP or SOCKS5 proxy. */
import { type BlockList, isIP, type LookupFunction } from 'node:net';
import type { Duplex } from 'node:stream';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { request } from '../http/node-http.ts';
import { abortableConnect } from '../net/abortable-connect.ts';
import { socksTunnel } from './socks.ts';
import { trustContext } from './trust.ts';

export interface Destination {
  readonly host: string;
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
  /**
   * True if a proxy makes the connection. `route` then only checks that the destination is allowed, and the name may be
   * resolvable only at the proxy.
   */
  readonly isProxied?: boolean | undefined;
}

export interface Route {
  /** IP addresses, in order of preference. Empty only for a proxied destination. */
  readonly addresses: readonly string[];
  readonly port: number;
}

/** Overrides name resolution, and restricts the addresses that may be reached. */
export interface Reach {
  /** Resolves host names. Default: the system resolver. */
  readonly lookup?: LookupFunction | undefined;
  /**
   * Addresses that are refused, whichever name resolves to them. Not applied to a destination that is reached through a
   * proxy.
   */
  readonly forbidden?: BlockList | undefined;
  /**
   * Chooses the addresses and port for a destination, instead of `lookup`.
   *
   * @throws Error for a destination that is not allowed
   */
  readonly route?: ((destination: Destination) => Promise<Route>) | undefined;
}

/** @throws Error if the connection fails, `route` refuses the destination, or the proxy rejects the CONNECT request */
export async function dial(
  host: string,
  port: number,
  proxy: URL | undefined,
  signal: AbortSignal,
  { lookup, forbidden, route }: Reach = {},
): Promise<Duplex> {
  if (route && !proxy) {
    const chosen = await route({ host, port, protocol: 'tcp' });
    // Dial exactly the addresses that were checked, because a second lookup might return others.
    const target = isIP(host) === 0 ? host : chosen.addresses[0]!;
    return dial(target, chosen.port, undefined, signal, { lookup: fixedLookup(chosen), forbidden });
  }
  if (!proxy) {
    const reach = { ...(lookup && { lookup }), ...(forbidden && { blockList: forbidden }) };
    return connected(abortableConnect({ host, port, noDelay: true, ...reach }, signal), 'connect', signal);
  }
  const isSecure = proxy.protocol === 'https:';
  const proxyHost = proxy.hostname.replace(/^\[|\]$/g, '');
  if (proxy.protocol === 'socks5:')
    return socksTunnel(await dial(proxyHost, Number(proxy.port || 1080), undefined, signal), host, port, proxy, signal);
  const tcp = await dial(proxyHost, Number(proxy.port || (isSecure ? 443 : 80)), undefined, signal);
  // Node.js rejects an IP address as the TLS server name.
  const servername = isIP(proxyHost) === 0 ? { servername: proxyHost } : {};
  const socket = isSecure
    ? await secure(tcp, { host: proxyHost, ...servername, secureContext: trustContext() }, signal)
    : tcp;
  return tunnel(socket, `${host.includes(':') ? `[${host}]` : host}:${port}`, proxy, signal);
}

function fixedLookup({ addresses }: Route): LookupFunction {
  const all = addresses.map((address) => ({ address, family: isIP(address) }));
  return (_, options, callback) =>
    process.nextTick(() => (options.all ? callback(null, all) : callback(null, all[0]!.address, all[0]!.family)));
}

/** Starts TLS on an existing connection. */
export async function secure(socket: Duplex, options: ConnectionOptions, signal: AbortSignal): Promise<Duplex> {
  try {
    return await connected(connectTls({ ALPNProtocols: ['http/1.1'], ...options, socket }), 'secureConnect', signal);
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

/**
 * Returns the `Proxy-Authorization` header for the credentials in a proxy URL, or no headers if the URL has no user
 * name.
 */
export function proxyAuthorization({ username, password }: URL): Record<string, string> {
  if (username === '') return {};
  const pair = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
  return { 'proxy-authorization': `Basic ${Buffer.from(pair).toString('base64')}` };
}

function connected(socket: Duplex, event: string, signal: AbortSignal): Promise<Duplex> {
  // Avoid an unhandled error before the caller attaches its own listener.
  socket.on('error', () => undefined);
  const { promise, resolve, reject } = Promise.withResolvers<Duplex>();
  const aborted = () => reject(signal.reason);
  socket.once(event, () => resolve(socket));
  socket.once('error', reject);
  socket.once('close', () => reject(Object.assign(new Error('connection reset by peer'), { code: 'ECONNRESET' })));
  signal.addEventListener('abort', aborted, { once: true });
  if (signal.aborted) aborted();
  return promise
    .catch((error: unknown) => {
      socket.destroy();
      throw error;
    })
    .finally(() => signal.removeEventListener('abort', aborted));
}

function tunnel(socket: Duplex, target: string, proxy: URL, signal: AbortSignal): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const headers = { host: target, ...proxyAuthorization(proxy) };
    const asked = request({
      method: 'CONNECT',
      path: target,
      headers,
      signal,
      setHost: false,
      createConnection: () => socket as never,
    });
    const refuse = (status: number | undefined) => {
      socket.destroy();
      reject(new Error(`the proxy ${proxy.host} responded to CONNECT ${target} with status ${status}`));
    };
    asked.once('connect', ({ statusCode }, tunnelled) => {
      if (statusCode === 200) resolve(tunnelled);
      else refuse(statusCode);
    });
    asked.once('response', ({ statusCode }) => refuse(statusCode));
    asked.once('error', reject);
    asked.end();
  });
}
