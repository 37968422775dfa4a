/** A connection to a host and port: straight, or through the proxy that the environment names. */
import { type BlockList, isIP, type LookupFunction } from 'node:net';
import type { Duplex } from 'node:stream';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { request } from '../http/node-http.ts';
import { abortableConnect } from '../net/abortable-connect.ts';
import { trustContext } from './trust.ts';

export interface Destination {
  readonly host: string;
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
  /** A proxy makes the connection, so the route is only checked. The name may be one that only the proxy knows. */
  readonly isProxied?: boolean | undefined;
}

export interface Route {
  /** IP addresses, in order of preference. Empty only for a proxied destination. */
  readonly addresses: readonly string[];
  readonly port: number;
}

/** What names mean and what may be reached, where that is not what the machine says. */
export interface Reach {
  /** Finds the address of a name; default: the system. */
  readonly lookup?: LookupFunction | undefined;
  /** Addresses that are refused, whatever name leads there. Through a proxy, that one decides. */
  readonly forbidden?: BlockList | undefined;
  /** Decides where a connection goes, in place of `lookup`. @throws Error for a destination that is not allowed */
  readonly route?: ((destination: Destination) => Promise<Route>) | undefined;
}

/** @throws Error of the system, or one that says what the proxy answered */
export async function dial(
  host: string,
  port: number,
  proxy: URL | undefined,
  signal: AbortSignal,
  { lookup, forbidden, route }: Reach = {},
): Promise<Duplex> {
  if (route && !proxy) {
    const chosen = await route({ host, port, protocol: 'tcp' });
    // The addresses that were checked are the ones that are dialed: a second lookup might give others.
    const target = isIP(host) === 0 ? host : chosen.addresses[0]!;
    return dial(target, chosen.port, undefined, signal, { lookup: fixedLookup(chosen), forbidden });
  }
  if (!proxy) {
    const reach = { ...(lookup && { lookup }), ...(forbidden && { blockList: forbidden }) };
    return connected(abortableConnect({ host, port, noDelay: true, ...reach }, signal), 'connect', signal);
  }
  const isSecure = proxy.protocol === 'https:';
  const proxyHost = proxy.hostname.replace(/^\[|\]$/g, '');
  const tcp = await dial(proxyHost, Number(proxy.port || (isSecure ? 443 : 80)), undefined, signal);
  const socket = isSecure
    ? await secure(tcp, { host: proxyHost, servername: proxyHost, secureContext: trustContext() }, signal)
    : tcp;
  return tunnel(socket, `${host.includes(':') ? `[${host}]` : host}:${port}`, proxy, signal);
}

function fixedLookup({ addresses }: Route): LookupFunction {
  const all = addresses.map((address) => ({ address, family: isIP(address) }));
  return (_, options, callback) =>
    process.nextTick(() => (options.all ? callback(null, all) : callback(null, all[0]!.address, all[0]!.family)));
}

/** TLS over a connection that is there. */
export async function secure(socket: Duplex, options: ConnectionOptions, signal: AbortSignal): Promise<Duplex> {
  try {
    return await connected(connectTls({ ALPNProtocols: ['http/1.1'], ...options, socket }), 'secureConnect', signal);
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

/** `Basic …` for the name and password in a proxy's URL. */
export function proxyAuthorization({ username, password }: URL): Record<string, string> {
  if (username === '') return {};
  const pair = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
  return { 'proxy-authorization': `Basic ${Buffer.from(pair).toString('base64')}` };
}

function connected(socket: Duplex, event: string, signal: AbortSignal): Promise<Duplex> {
  // Whoever takes it over listens for errors only a moment later.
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
      reject(new Error(`the proxy ${proxy.host} answered ${status} to CONNECT ${target}`));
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
