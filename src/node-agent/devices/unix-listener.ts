/**
 * Listens on a Unix socket that only the agent's user can use. Its gRPC server is loaded when the first client
 * connects.
 */
import { chmod, open, rm } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { basename, dirname } from 'node:path';
import type { Logger } from '../../lib/logger.ts';

const MAX_CONNECTIONS = 256;

export interface SocketServer {
  accept(socket: Socket): void;
  close(): void;
}

/** Returns the function that closes the socket. @throws Error when it cannot be created */
export async function listenOnDemand(
  path: string,
  load: () => Promise<SocketServer>,
  logger: Logger,
): Promise<() => Promise<void>> {
  let server: Promise<SocketServer> | undefined;
  const serve = async (socket: Socket) => {
    socket.on('error', () => socket.destroy());
    try {
      server ??= load();
      (await server).accept(socket);
    } catch (error) {
      logger.error({ err: error, path }, 'cannot load the gRPC server for this socket');
      server = undefined;
      socket.destroy();
    }
  };
  const listener = createServer((socket) => void serve(socket));
  listener.maxConnections = MAX_CONNECTIONS;
  await rm(path, { force: true });
  // Listens through /proc/self/fd, because a socket path is limited to 107 bytes. The directory descriptor stays open,
  // because closing the listener unlinks the socket through that path.
  const folder = await open(dirname(path), 'r');
  const close = async () => {
    listener.close();
    await folder.close();
    (await server)?.close();
  };
  try {
    await new Promise<void>((resolve, reject) => {
      listener.on('error', reject).listen(`/proc/self/fd/${folder.fd}/${basename(path)}`, resolve);
    });
    await chmod(path, 0o600);
  } catch (error) {
    await close();
    throw error;
  }
  return close;
}
