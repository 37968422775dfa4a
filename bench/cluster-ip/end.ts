/**
 * One end of the connections that `bench/cluster-ip.ts` measures, in its own network namespace. It is either the server
 * or the client, which is told over IPC which measurements to run.
 */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { performance } from 'node:perf_hooks';

export const port = 8_080;
const questions = 2_000;
const connections = 300;
const streamMs = 150;
const chunk = Buffer.alloc(256 * 1024);

export const measures = ['round trip', 'new connection', 'throughput'] as const;
export type Measure = (typeof measures)[number];
export interface Order {
  readonly measure: Measure;
  readonly host: string;
  readonly port: number;
}

/** The first byte of a connection selects the server's mode. */
const wants = { echo: 1, stream: 2 };

function serve(): void {
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', (first) => {
      if (first[0] === wants.stream) return stream(socket);
      socket.write(first);
      socket.on('data', (bytes) => socket.write(bytes));
    });
  });
  server.listen(port, '0.0.0.0', () => process.send!('listening'));
}

function stream(socket: Socket): void {
  while (!socket.destroyed && socket.write(chunk));
  socket.on('drain', () => {
    while (!socket.destroyed && socket.write(chunk));
  });
}

async function open({ host, port }: Order, want: number): Promise<Socket> {
  const socket = connect({ host, port, noDelay: true });
  await once(socket, 'connect');
  socket.write(Buffer.of(want));
  await once(socket, 'data');
  return socket;
}

const run: Record<Measure, (order: Order) => Promise<number>> = {
  /** Returns the mean round-trip time in microseconds. */
  async 'round trip'(order) {
    const socket = await open(order, wants.echo);
    const question = Buffer.of(1);
    const beganMs = performance.now();
    await new Promise<void>((resolve) => {
      let left = questions;
      socket.on('data', () => (--left > 0 ? socket.write(question) : resolve()));
      socket.write(question);
    });
    const micros = ((performance.now() - beganMs) * 1_000) / questions;
    socket.destroy();
    return micros;
  },
  /** Returns the mean time from connecting to the first response, in microseconds. */
  async 'new connection'(order) {
    const beganMs = performance.now();
    for (let i = 0; i < connections; i++) (await open(order, wants.echo)).destroy();
    return ((performance.now() - beganMs) * 1_000) / connections;
  },
  /** Returns the throughput in MiB per second. */
  async throughput(order) {
    const socket = await open(order, wants.stream);
    let bytes = 0;
    socket.on('data', (received) => {
      bytes += received.length;
    });
    const beganMs = performance.now();
    await new Promise((resolve) => setTimeout(resolve, streamMs));
    const seconds = (performance.now() - beganMs) / 1_000;
    socket.destroy();
    return bytes / 2 ** 20 / seconds;
  },
};

if (process.argv[1] === import.meta.filename) {
  if (process.argv[2] === 'server') serve();
  else {
    process.on('message', async (order: Order) => process.send!(await run[order.measure](order)));
    process.send!('listening');
  }
}
