/**
 * Holds the virtual IP, which moves with the leadership, so that outside clients need no load balancer. The leader adds
 * it with a two-second lifetime and keeps renewing it. If the leader is killed, paused or hangs, the kernel removes the
 * address automatically. The next leader announces the address to its neighbors at once, and so takes over even before
 * the old one expires.
 */
import { createServer, isIPv6, type Server, type Socket } from 'node:net';
import { sleep } from '../lib/async/sleep.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { deviceFor, ip, ipJson, tellNeighbours } from '../node-agent/network/ip.ts';
import { type Handover, takeOverConnections } from './connection-handover.ts';

const lifeSeconds = 2;
const renewMs = 500;
/**
 * The address is announced to the neighbors this many times, once per renewal. A packet may be lost, and the old holder
 * may briefly still respond.
 */
const announcedRounds = 5;

export interface VirtualAddressOptions {
  readonly address: string;
  readonly port: number;
  /**
   * Receives the connections to the address. Undefined if an existing listener on all addresses already accepts them.
   */
  readonly accept: ((socket: Socket) => void) | undefined;
  /** Undefined if Services are not served on the address. */
  readonly handover?: Omit<Handover, 'address'> | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborts when leadership ends. */
  readonly signal: AbortSignal;
}

/**
 * Returns the arguments of `ip address` that keep the address for another two seconds. `preferred_lft 0` keeps it from
 * being the source of the host's own connections.
 */
export function renewal(address: string, dev: string): string[] {
  const isSix = isIPv6(address);
  const life = ['valid_lft', String(lifeSeconds), 'preferred_lft', '0'];
  return ['replace', `${address}/${isSix ? 128 : 32}`, 'dev', dev, ...life, ...(isSix ? ['nodad'] : [])];
}

/** Holds the address until leadership ends. Never rejects; failures are retried. */
export async function holdVirtualAddress(options: VirtualAddressOptions): Promise<void> {
  const { address, clock, logger, signal } = options;
  let server: Server | undefined;
  let dev: string | undefined;
  let round = 0;
  // Installs the handover rule before the first segment can arrive, which would otherwise get a reset.
  if (options.handover) await takeOverConnections({ address, ...options.handover }, options);
  while (!signal.aborted) {
    try {
      dev ??= await linkFor(address);
      await ip('address', ...renewal(address, dev));
      if (signal.aborted) break;
      if (options.accept) server ??= await listen(options, options.accept);
      if (round === 0) logger.info({ address, dev }, 'this master has the virtual address');
      if (round++ < announcedRounds) await tellNeighbours(dev);
    } catch (error) {
      logger.warn({ address, err: error }, 'could not set up or renew the virtual address; retrying');
    }
    await sleep(renewMs, { clock, signal });
  }
  server?.close();
  if (dev === undefined) return;
  const length = isIPv6(address) ? 128 : 32;
  // If this fails, the address expires anyway.
  await ip('address', 'del', `${address}/${length}`, 'dev', dev).catch((error: unknown) =>
    logger.debug(
      { address, err: error },
      'could not remove the virtual address; it has expired or will expire shortly',
    ),
  );
}

/**
 * Returns the network interface for the address. After a quick re-election this host still has the address and the
 * route names the loopback interface, so the interface that holds the address is used instead.
 */
async function linkFor(address: string): Promise<string> {
  const routed = await deviceFor(address);
  if (routed !== 'lo') return routed;
  const links = await ipJson<{ ifname?: string }>('address', 'show', 'to', address);
  return links.find(({ ifname }) => ifname !== undefined)?.ifname ?? deviceFor(address);
}

function listen({ address, port, logger }: VirtualAddressOptions, accept: (socket: Socket) => void): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer({ noDelay: true }, accept);
    server.once('error', reject);
    server.listen({ host: address, port }, () => {
      server.off('error', reject);
      server.on('error', (error) => logger.error({ err: error }, 'the listener on the virtual address failed'));
      resolve(server);
    });
  });
}
