import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { masterCertificate } from '../pki/identities.ts';
import { PkiDirectory } from '../pki/pki-directory.ts';
import { connectTimeoutMs, HttpsTransport, maxSockets } from './https-transport.ts';

let folder: string;
let files: ReturnType<PkiDirectory['files']>;
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-transport-'));
  const pki = new PkiDirectory(folder);
  await pki.init('test');
  await pki.ensure('m', masterCertificate({ name: 'm', addresses: ['127.0.0.1'], clusterDomain: 'cluster.local' }));
  files = pki.files('m');
}, 60_000);
afterEach(() => {
  vi.useRealTimers();
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const transportTo = (server: { address(): unknown }) =>
  new HttpsTransport({
    server: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    namespace: 'default',
    ca: readFileSync(files.caFile, 'utf8'),
  });

test('the connect timeout does not apply to a request that waits for a free connection', async () => {
  const held: ServerResponse[] = [];
  let taken = () => {};
  const server = createServer(
    { cert: readFileSync(files.certFile), key: readFileSync(files.keyFile) },
    (_, response) => {
      held.push(response);
      taken();
    },
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const transport = transportTo(server);
  const all = new Promise<void>((resolve) => {
    taken = () => held.length === maxSockets && resolve();
  });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const answers = Array.from({ length: maxSockets }, () => transport.send({ method: 'GET', path: '/' }));
  await all;
  const waiting = transport.send({ method: 'GET', path: '/' });
  vi.advanceTimersByTime(connectTimeoutMs);
  vi.useRealTimers();
  taken = () => held.at(-1)!.end('last');
  for (const response of held.slice()) response.end('first');
  expect((await Promise.all(answers)).map(String)).toEqual(Array.from({ length: maxSockets }, () => 'first'));
  expect((await waiting).toString()).toBe('last');
  transport.close();
  server.close();
});

test('a TLS handshake that times out fails with ServiceUnavailable and names the timeout', async () => {
  let accepted = () => {};
  const called = new Promise<void>((resolve) => {
    accepted = resolve;
  });
  const server = createTcpServer((socket) => {
    socket.on('error', () => undefined);
    accepted();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const transport = transportTo(server);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const failed = transport.send({ method: 'POST', path: '/x', body: '{}' }).catch((error: unknown) => error);
  await called;
  vi.advanceTimersByTime(connectTimeoutMs);
  expect(await failed).toMatchObject({
    reason: 'ServiceUnavailable',
    message: `POST /x: could not connect within ${connectTimeoutMs} ms`,
  });
  transport.close();
  server.close();
});
