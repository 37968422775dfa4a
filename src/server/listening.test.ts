import { connect, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { silentLogger } from '../lib/logger.ts';
import { freePort } from '../lib/testing/free-port.ts';
import { ownHost } from '../lib/testing/own-host.ts';
import { isEverywhere, listenBeside, listeningAt } from './listening.ts';

test.each([
  [undefined, '10.0.0.1:6443', '10.0.0.1', ['127.0.0.1']],
  [undefined, '127.0.0.1:6443', '127.0.0.1', []],
  [undefined, 'localhost:6443', '127.0.0.1', []],
  [undefined, '[fd00::1]:6443', 'fd00::1', ['127.0.0.1']],
  ['10.0.0.2', '192.0.2.1:6443', '10.0.0.2', ['127.0.0.1']],
  ['0.0.0.0', '10.0.0.1:6443', '0.0.0.0', []],
])('with listen set to %s, a port that is advertised at %s binds to %s', (listen, address, host, beside) => {
  expect(listeningAt(listen, address)).toEqual({ host, port: 6443, beside });
});

test('a host name or :: binds to all addresses', () => {
  expect(isEverywhere(listeningAt(undefined, 'master-1.example:6443'))).toBe(true);
  expect(isEverywhere(listeningAt('::', '10.0.0.1:6443'))).toBe(true);
});

test('listenBeside passes on connections, and tolerates a port that is in use', async () => {
  const taken = createServer();
  const port = await freePort();
  await new Promise<void>((resolve) => taken.listen(port, ownHost, resolve));
  const accepted: Socket[] = [];
  const accept = (socket: Socket) => accepted.push(socket.end('hello'));
  (await listenBeside({ port, beside: [ownHost] }, accept, silentLogger))();
  await new Promise((resolve) => taken.close(resolve));
  const end = await listenBeside({ port, beside: [ownHost] }, accept, silentLogger);
  const heard = await new Promise<string>((resolve, reject) => {
    const socket = connect(port, ownHost);
    socket.on('data', (data) => resolve(data.toString()));
    socket.on('error', reject);
  });
  expect(heard).toBe('hello');
  expect(accepted).toHaveLength(1);
  end();
});
