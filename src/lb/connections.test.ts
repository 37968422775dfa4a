import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { Connections } from './connections.ts';

const cleanups: (() => unknown)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0).reverse()) cleanup();
});

async function listen(onConnection: (socket: Socket) => void): Promise<number> {
  const server = createServer({ allowHalfOpen: true }, onConnection).listen(0, '127.0.0.1');
  cleanups.push(() => server.close());
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

/** Starts a backend whose responses the test writes by hand, and a proxy to it that tracks its connections. */
async function start() {
  const conversations = new Connections();
  const backends: Socket[] = [];
  const backendPort = await listen((socket) => void backends.push(socket.on('error', () => undefined)));
  const port = await listen((client) => {
    conversations.begin(client);
    const backend = connect({ host: '127.0.0.1', port: backendPort, allowHalfOpen: true });
    conversations.follow(client, backend);
    client.pipe(backend).pipe(client);
  });
  async function ask(text: string) {
    const socket = connect({ host: '127.0.0.1', port });
    cleanups.push(() => socket.destroy());
    let heard = '';
    socket.on('data', (piece) => {
      heard += piece;
    });
    socket.write(text);
    // Rejects if the connection is reset.
    const ended = once(socket, 'end').then(() => heard);
    const known = backends.length;
    while (backends.length === known) await new Promise(setImmediate);
    const backend = backends.at(-1)!;
    await once(backend, 'data');
    return { socket, backend, ended };
  }
  return { conversations, ask };
}

test('finish() closes an idle connection at once, and a connection with a pending response after that response', async () => {
  const { conversations, ask } = await start();
  const idle = await ask('a');
  idle.backend.write('A');
  await once(idle.socket, 'data');
  const waiting = await ask('b');
  const finished = conversations.finish(60_000);
  expect(await idle.ended).toBe('A');
  expect(waiting.socket.readableEnded).toBe(false);
  waiting.backend.write('B');
  expect(await waiting.ended).toBe('B');
  await finished;
});

test('finish() times out while a response is pending, and cut() then closes the connection', async () => {
  const { conversations, ask } = await start();
  const { socket } = await ask('a');
  await conversations.finish(1);
  expect(socket.readableEnded).toBe(false);
  const closed = once(socket, 'close');
  conversations.cut();
  await closed;
});
