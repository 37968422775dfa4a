import { createServer } from 'node:net';
import { expect, test } from 'vitest';
import { busyPorts } from './facts.ts';

test('busyPorts: a listener on another address blocks the wildcard address, but not a specific one', async () => {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen({ host: '127.0.0.2', port: 0 }, resolve));
  const { port } = server.address() as { port: number };
  try {
    expect(await busyPorts('127.0.0.1', [port], '::')).toEqual([port]);
    expect(await busyPorts('127.0.0.1', [port], '127.0.0.1')).toEqual([]);
    expect(await busyPorts('127.0.0.2', [port], '127.0.0.2')).toEqual([port]);
  } finally {
    server.close();
  }
});
