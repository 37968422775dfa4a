import { createServer } from 'node:net';
import { expect, it } from 'vitest';
import { freePort } from '../testing/free-port.ts';
import { ownHost } from '../testing/own-host.ts';
import { hostAnswers } from './host-reachable.ts';

it('a host counts as reachable whether it accepts or refuses the connection', async () => {
  const server = createServer((socket) => socket.on('error', () => undefined));
  const port = await freePort();
  await new Promise<void>((resolve) => server.listen(port, ownHost, resolve));
  expect(await hostAnswers(ownHost, port, 5_000)).toBe(true);
  await new Promise((resolve) => server.close(resolve));
  expect(await hostAnswers(ownHost, port, 5_000)).toBe(true);
});

it('reports a reachable host even if this process was busy past the timeout', async () => {
  const server = createServer((socket) => socket.on('error', () => undefined));
  const port = await new Promise<number>((resolve) =>
    server.listen(0, '127.0.0.1', () => resolve((server.address() as { port: number }).port)),
  );
  const answers = hostAnswers('127.0.0.1', port, 20);
  const busyUntilMs = performance.now() + 60;
  while (performance.now() < busyUntilMs);
  expect(await answers).toBe(true);
  server.close();
});
