import { connect, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { freePort } from '../testing/free-port.ts';
import { ownHost } from '../testing/own-host.ts';
import { listenWithAcceptors } from './acceptors.ts';

async function listen(port: number) {
  const server = createServer((socket) => socket.destroy());
  const acceptors = await listenWithAcceptors(server, { host: ownHost, port, sockets: 16, backlog: 1_024 });
  onTestFinished(() => {
    for (const one of [server, ...acceptors]) one.close();
  });
  return server;
}

it('on Linux, accepts more than four waiting connections in one turn of the event loop', async () => {
  const port = await freePort();
  let accepted = 0;
  (await listen(port)).on('connection', () => accepted++);
  for (let count = 0; count < 100; count++)
    connect(port, ownHost)
      .on('error', () => undefined)
      .resume();
  let mostPerTurn = 0;
  while (accepted < 100) {
    const before = accepted;
    await new Promise(setImmediate);
    mostPerTurn = Math.max(mostPerTurn, accepted - before);
  }
  if (process.platform === 'linux') expect(mostPerTurn).toBeGreaterThan(4);
});

it('fails with EADDRINUSE on a port where another server with several acceptors listens', async () => {
  const port = await freePort();
  await listen(port);
  await expect(listen(port)).rejects.toMatchObject({ code: 'EADDRINUSE' });
});
