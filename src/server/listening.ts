/**
 * Chooses the addresses that a master's ports bind to: `listen` if set, otherwise the advertised address. Unless that
 * is a wildcard or loopback address, 127.0.0.1 is added for local programs. An advertised host name other than
 * `localhost` binds to all addresses, because it may resolve to the wrong local address (127.0.1.1 on Debian), or not
 * resolve at all during boot.
 */
import { existsSync } from 'node:fs';
import { createServer, isIP, type Socket } from 'node:net';
import type { Logger } from '../lib/logger.ts';
import { splitAddress } from './load-config.ts';

export interface Listening {
  readonly host: string;
  readonly port: number;
  /** Additional addresses to bind. Each is skipped if its port is in use. */
  readonly beside: readonly string[];
}

const loopback = '127.0.0.1';
const everyAddress = ['::', '0.0.0.0'];

/** `address` is the port's advertised host:port. */
export function listeningAt(listen: string | undefined, address: string): Listening {
  const { host, port } = splitAddress(address);
  const chosen = listen ?? (isIP(host) !== 0 ? host : host === 'localhost' ? loopback : '::');
  if (everyAddress.includes(chosen)) return { host: hasIPv6() ? chosen : '0.0.0.0', port, beside: [] };
  return { host: chosen, port, beside: isLoopback(chosen) ? [] : [loopback] };
}

/** Whether the port binds to all addresses of the host, including those added later. */
export function isEverywhere({ host }: Pick<Listening, 'host'>): boolean {
  return everyAddress.includes(host);
}

export function isLoopback(address: string): boolean {
  return address === '::1' || address.startsWith('127.');
}

/** Listens on the additional addresses. The returned function stops listening, and leaves accepted connections open. */
export async function listenBeside(
  { port, beside }: Pick<Listening, 'port' | 'beside'>,
  accept: (socket: Socket) => void,
  logger: Pick<Logger, 'info'>,
): Promise<() => void> {
  const servers = beside.map((host) => {
    const server = createServer({ noDelay: true }, accept);
    const settled = new Promise<void>((resolve) => {
      server.on('error', (error: NodeJS.ErrnoException) => {
        logger.info(
          { host, port, reason: error.code },
          'not listening on this additional address; the port may be in use',
        );
        resolve();
      });
      server.listen({ host, port }, resolve);
    });
    return { server, settled };
  });
  await Promise.all(servers.map(({ settled }) => settled));
  return () => {
    for (const { server } of servers) server.close();
  };
}

/** A kernel without IPv6 refuses to bind to `::`. */
function hasIPv6(): boolean {
  return process.platform !== 'linux' || existsSync('/proc/net/if_inet6');
}
