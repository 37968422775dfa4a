/** Before a host joins, a master probes its ports. This module listens on them during the probe. */
import { randomBytes } from 'node:crypto';
import { createServer, type Server, type Socket } from 'node:net';
import type { ReachAnswer, ReachRequest } from '../../server/join/types.ts';
import { CliError } from '../cli-error.ts';
import type { Contact } from './contact.ts';

/** @throws CliError that names the closed ports and the probing master */
export async function checkReachable(
  contact: Contact,
  address: string,
  ports: readonly number[],
  external?: ReachRequest['external'],
): Promise<ReachAnswer> {
  const greeting = randomBytes(16).toString('hex');
  // Masters that knew an earlier host at this address may connect too, so connections are destroyed rather than
  // awaited.
  const sockets = new Set<Socket>();
  const servers = await Promise.all(ports.map((port) => greetOn(address, port, greeting, sockets)));
  try {
    const answer = await contact.ask<ReachAnswer>('/trimast/join/reach', { address, ports, greeting, external });
    const { from, problems } = answer;
    const closed = Object.entries(problems);
    if (closed.length === 0) return answer;
    const list = closed.map(([port, problem]) => `${port} (${problem})`).join(', ');
    throw new CliError(
      `the master at ${from} cannot reach this machine at ${address}, port ${list}: open TCP ${closed.map(([port]) => port).join(', ')} for all machines of the cluster, or use another --address`,
    );
  } finally {
    const closed = servers.map((server) => new Promise((resolve) => server.close(resolve)));
    for (const socket of sockets) socket.destroy();
    await Promise.all(closed);
  }
}

function greetOn(host: string, port: number, greeting: string, sockets: Set<Socket>): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => {
      sockets.add(socket);
      socket.once('close', () => sockets.delete(socket));
      socket.on('error', () => socket.destroy());
      socket.end(greeting);
    });
    server.once('error', reject);
    server.listen({ host, port, exclusive: true }, () => resolve(server));
  });
}
