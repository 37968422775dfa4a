/**
 * An address of the masters' link that moves with the leadership, so that clients outside need no machine in between. The holder has it as an address
 * that the kernel forgets by itself after two seconds, and says again and again that it is still its: a leader that is killed, paused or hangs loses it
 * without anybody's doing, and the next one, which tells the neighbours at once, has it before that.
 */
import { createServer, isIPv6, type Server, type Socket } from 'node:net';
import { delay } from '../client/backoff.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { deviceFor, ip, ipJson, tellNeighbours } from '../node-agent/network/ip.ts';
import { type Handover, takeOverConnections } from './connection-handover.ts';

const lifeSeconds = 2;
const renewMs = 500;
/** Rounds in which the neighbours are told: one message may be lost, and the old holder may still answer for a moment. */
const announcedRounds = 5;

export interface VirtualAddressOptions {
  readonly address: string;
  readonly port: number;
  /** Takes connections over. Undefined: somebody listens there already, as at every address. */
  readonly accept: ((socket: Socket) => void) | undefined;
  /** Undefined if Services are not served on the address. */
  readonly handover?: Omit<Handover, 'address'> | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Ends with the leadership. */
  readonly signal: AbortSignal;
}

/** Arguments of `ip address` that keep the address for another two seconds. Never the source of the host's own connections. */
export function renewal(address: string, dev: string): string[] {
  const isSix = isIPv6(address);
  const life = ['valid_lft', String(lifeSeconds), 'preferred_lft', '0'];
  return ['replace', `${address}/${isSix ? 128 : 32}`, 'dev', dev, ...life, ...(isSix ? ['nodad'] : [])];
}

/** Until the leadership ends. Never rejects: what fails is tried again. */
export async function holdVirtualAddress(options: VirtualAddressOptions): Promise<void> {
  const { address, clock, logger, signal } = options;
  let server: Server | undefined;
  let dev: string | undefined;
  let round = 0;
  // Before the first segment can arrive, which would be answered with a reset.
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
      logger.warn({ address, err: error }, 'the virtual address could not be kept, will be tried again');
    }
    await delay(clock, renewMs, signal);
  }
  server?.close();
  if (dev === undefined) return;
  const length = isIPv6(address) ? 128 : 32;
  // It goes by itself where this fails.
  await ip('address', 'del', `${address}/${length}`, 'dev', dev).catch((error: unknown) =>
    logger.debug({ address, err: error }, 'the virtual address was gone already'),
  );
}

/** After a quick re-election this host still has the address, and the route to it then names the loopback link. */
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
      server.on('error', (error) => logger.error({ err: error }, 'the socket of the virtual address failed'));
      resolve(server);
    });
  });
}
