import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { EndpointSlice } from '../api/generated/types/discovery-v1.ts';
import { resources } from '../api/types.ts';
import { type HttpHarness, startHttpHarness } from '../apiserver/testing/http-harness.ts';
import { HttpsTransport, maxSockets } from './https-transport.ts';
import { MastersClient } from './masters-client.ts';

let http: HttpHarness;
beforeAll(async () => {
  http = await startHttpHarness();
});
afterAll(() => http.stop());

/** Starts a proxy that leads every name to the test's server, except those in `dead`, for which it returns 503. */
async function proxied() {
  const dead = new Set<string>();
  const tunnels: string[] = [];
  const proxy = createServer().on('connect', ({ url = '' }, socket) => {
    tunnels.push(url);
    socket.on('error', () => undefined);
    if (dead.has(url)) return void socket.end('HTTP/1.1 503 Service Unavailable\r\n\r\n');
    const server = connect(http.server.port, '127.0.0.1').on('error', () => socket.destroy());
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket.on('close', () => server.destroy());
    socket.pipe(server).pipe(socket);
  });
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const { caFile, certFile, keyFile } = http.pki.files('admin');
  const [ca, cert, key] = [caFile, certFile, keyFile].map((file) => readFileSync(file, 'utf8'));
  const proxyUrl = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const trust = { ca, cert, key, insecureSkipVerify: true };
  return { dead, tunnels, access: { server: 'https://a.invalid', namespace: 'default', proxyUrl, ...trust } };
}

const burst = (transport: HttpsTransport) =>
  Promise.allSettled(Array.from({ length: maxSockets + 10 }, () => transport.send({ method: 'GET', path: '/livez' })));

test('a write fails over if the proxy cannot reach a master', async () => {
  const { dead, tunnels, access } = await proxied();
  const client = new MastersClient(access);
  onTestFinished(() => client.close());
  const endpoints = [{ addresses: ['b.invalid', 'c.invalid'] }];
  await client.follow([{ addressType: 'FQDN', ports: [{ name: 'https', port: 443 }], endpoints } as EndpointSlice]);
  expect(client.masters).toHaveLength(2);
  dead.add('b.invalid:443');
  // Each master has one open connection, so the further writes need new tunnels.
  const names = ['a', 'b', 'c', 'd', 'e', 'f'];
  await Promise.all(
    names.map((name) => client.create(resources.configMaps, { metadata: { namespace: 'default', name } })),
  );
  expect(tunnels.filter((target) => dead.has(target)).length).toBeGreaterThan(1);
});

test('requests beyond maxSockets wait for a tunnel, also after failures, and end when the client closes', async () => {
  const { dead, tunnels, access } = await proxied();
  const transport = new HttpsTransport(access);
  onTestFinished(() => transport.close());
  const outcomes = async (results: ReturnType<typeof burst>) => [...new Set((await results).map((one) => one.status))];
  dead.add('a.invalid:443');
  expect(await outcomes(burst(transport))).toEqual(['rejected']);
  dead.clear();
  tunnels.length = 0;
  expect(await outcomes(burst(transport))).toEqual(['fulfilled']);
  expect(tunnels.length).toBeLessThanOrEqual(maxSockets);
  const interrupted = burst(transport);
  await new Promise(setImmediate);
  transport.close();
  expect((await interrupted).at(-1)).toMatchObject({ reason: { message: expect.stringContaining('was closed') } });
});
