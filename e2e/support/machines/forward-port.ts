/** Lets machines reach a server of the test process, which is outside their network. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Server } from 'node:net';
import { pipeline } from 'node:stream';
import type { MachineSet } from './machine-set.ts';
import { gateway } from './network.ts';

/** Forwards the same port of the machines' gateway to `127.0.0.1:port`, until the returned server is closed. */
export async function forwardPort(machines: MachineSet, port: number): Promise<Server> {
  // A socket stays in the network namespace in which it was created, so a child creates it and passes it back.
  const script = `const server = require('node:net').createServer();
    server.listen(${port}, '${gateway}', () => process.send('listening', server));`;
  const [program, ...args] = machines.asClient([process.execPath, '-e', script]);
  const child = spawn(program!, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  const [, server] = (await once(child, 'message')) as [string, Server];
  child.kill();
  return server.on('connection', (socket) => pipeline(socket, connect(port, '127.0.0.1'), socket, () => undefined));
}
