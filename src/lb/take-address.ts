/**
 * Binds the listening address, after stopping a predecessor that holds it. Connections are refused for a few
 * milliseconds during the handover.
 */
import type { Server } from 'node:net';
import { sleep } from '../lib/async/sleep.ts';
import type { HostAndPort } from './parse-address.ts';

const retryMs = 2;
/** How long to retry while the predecessor holds the address. It normally stops listening as soon as it is signaled. */
const handOverTimeoutMs = 10_000;

/** @throws Error if listening fails, for example because the address stays in use */
export async function takeAddress(
  server: Server,
  { host, port }: HostAndPort,
  endPredecessor: (() => void) | undefined,
): Promise<void> {
  endPredecessor?.();
  const deadlineMs = performance.now() + (endPredecessor ? handOverTimeoutMs : 0);
  for (;;) {
    const refusal = await listen(server, host, port);
    if (!refusal) return;
    const isInUse = refusal.code === 'EADDRINUSE';
    if (!isInUse || performance.now() >= deadlineMs) {
      const hint = isInUse ? '; is another program using it?' : '';
      throw new Error(`cannot listen on ${host}:${port}: ${refusal.message}${hint}`, { cause: refusal });
    }
    await sleep(retryMs);
  }
}

function listen(server: Server, host: string, port: number): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise((resolve) => {
    const listening = () => {
      server.off('error', refused);
      resolve(undefined);
    };
    const refused = (error: Error) => {
      server.off('listening', listening);
      resolve(error);
    };
    server.once('error', refused);
    server.once('listening', listening);
    server.listen({ host, port });
  });
}
