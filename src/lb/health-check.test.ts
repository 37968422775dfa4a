import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { adminCertificate, masterCertificate } from '../pki/identities.ts';
import { PkiDirectory } from '../pki/pki-directory.ts';
import { type Health, startHealthCheck } from './health-check.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-health-'));
const pki = new PkiDirectory(folder);

beforeAll(async () => {
  await pki.init('test');
  await pki.ensure('master', masterCertificate({ name: 'm', addresses: [], clusterDomain: 'cluster.local' }));
  await pki.ensure('admin', adminCertificate);
}, 60_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function pemsOf(name: string) {
  const { caFile, certFile, keyFile } = pki.files(name);
  return { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) };
}

test('a closed connection triggers an immediate check of a ready backend, but not of an unready one', async () => {
  let ready = true;
  const sockets: Socket[] = [];
  const server = createServer(pemsOf('master'), (_, response) => {
    response.writeHead(ready ? 200 : 500).end();
  }).listen(0, '127.0.0.1');
  server.on('secureConnection', (socket) => sockets.push(socket));
  await vi.waitFor(() => expect(server.listening).toBe(true));
  const states: Health['state'][] = [];
  const stop = startHealthCheck({
    host: '127.0.0.1',
    port: (server.address() as AddressInfo).port,
    certificates: { current: pemsOf('admin') },
    // Long enough that no periodic check runs during the test.
    intervalMs: 3_600_000,
    timeoutMs: 60_000,
    onResult: ({ state }) => states.push(state),
  });
  await vi.waitFor(() => expect(states).toEqual(['ready']), 10_000);
  ready = false;
  sockets.at(-1)!.destroy();
  await vi.waitFor(() => expect(states).toEqual(['ready', 'unready']), 10_000);
  const closed = new Promise((resolve) => sockets.at(-1)!.once('close', resolve));
  sockets.at(-1)!.destroy();
  await closed;
  await new Promise((resolve) => setTimeout(resolve, 100));
  expect(states).toEqual(['ready', 'unready']);
  stop();
  server.close();
});
