/** Lets the test process, which is outside the machines' network, reach a port of a machine. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import type { Machine } from './machine.ts';
import type { MachineSet } from './machine-set.ts';

export interface Tunnel {
  /** The port on this host's 127.0.0.1. */
  readonly port: number;
  close(): void;
}

/** The tunnel survives restarts of the machine. */
export async function openTunnel(machines: MachineSet, machine: Machine, port: number): Promise<Tunnel> {
  // A socket stays in the network namespace in which it was created, so a child in the machines' network accepts on
  // this process's socket.
  const script = `const { connect } = require('node:net');
    process.on('disconnect', () => process.exit());
    process.on('message', (_, server) => {
      server.on('connection', (near) => {
        const far = connect({ port: ${port}, host: '${machine.address}', noDelay: true });
        near.setNoDelay().on('error', () => {}).on('close', () => far.destroy()).pipe(far);
        far.on('error', () => {}).on('close', () => near.destroy()).pipe(near);
      });
      process.send('accepting');
    });`;
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const local = (server.address() as AddressInfo).port;
  const [program, ...args] = machines.asClient([process.execPath, '-e', script]);
  const child = spawn(program!, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  child.send('accept', server);
  await once(child, 'message');
  server.close();
  return { port: local, close: () => child.kill() };
}
