/**
 * Opens a TCP or TLS connection for protocols other than HTTP. It never uses a proxy, because the proxy variables apply
 * only to HTTP.
 */
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { dial, type Reach, secure } from './dial.ts';
import { type Trust, trustContext } from './trust.ts';

const defaultConnectTimeoutMs = 10_000;

export interface StreamOptions extends Reach {
  readonly host: string;
  readonly port: number;
  /** Enables TLS with these trust settings. If absent, the connection is unencrypted. */
  readonly tls?: Trust | undefined;
  /** The name that the certificate must have; default: the host. */
  readonly serverName?: string | undefined;
  /** The ALPN protocols to offer. Default: none. */
  readonly protocols?: readonly string[] | undefined;
  /** The timeout in milliseconds for TCP and TLS setup together. Default: 10,000. */
  readonly connectTimeoutMs?: number | undefined;
}

/**
 * @throws Error if the connection or the TLS handshake fails or times out, or `route` refuses the destination; or the
 * signal's abort reason
 */
export async function connectStream(options: StreamOptions, signal: AbortSignal): Promise<Duplex> {
  const { host, port, tls, serverName = host, protocols = [], connectTimeoutMs = defaultConnectTimeoutMs } = options;
  const late = new AbortController();
  const error = Object.assign(new Error(`the connection attempt timed out after ${connectTimeoutMs / 1000} s`), {
    code: 'ETIMEDOUT',
  });
  const timer = setTimeout(() => late.abort(error), connectTimeoutMs);
  const either = AbortSignal.any([signal, late.signal]);
  try {
    const socket = await dial(host, port, undefined, either, options);
    if (!tls) return socket;
    const names = isIP(serverName) === 0 ? { servername: serverName } : {};
    const secured = { host: serverName, ...names, ALPNProtocols: [...protocols], secureContext: trustContext(tls) };
    return await secure(socket, secured, either);
  } finally {
    clearTimeout(timer);
  }
}
