import { createServer } from 'node:net';
import { ownHost } from './own-host.ts';

// The range is below Linux's ephemeral ports (32768 and up) and above the ports of common services.
const first = 20_000;
const last = 32_767;
const count = last - first + 1;
// Each process starts at a different port, in case several share a host address.
let turn = process.pid * 64;

/**
 * Returns a free port for a server that starts later or restarts. With its default settings, the kernel never assigns
 * it as an ephemeral port. Consecutive calls return different ports.
 */
export async function freePort(host: string = ownHost): Promise<number> {
  for (let tries = 0; tries < count; tries++) {
    const port = first + (turn++ % count);
    if (await isFree(host, port)) return port;
  }
  throw new Error(`no port from ${first} to ${last} is free at ${host}`);
}

function isFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) =>
      error.code === 'EADDRINUSE' ? resolve(false) : reject(error),
    );
    server.listen(port, host, () => server.close(() => resolve(true)));
  });
}
