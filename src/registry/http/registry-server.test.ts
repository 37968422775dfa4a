/** Tests the registry's limits with small values. A header identifies the user, and nothing is stored. */
import { once } from 'node:events';
import { type ClientRequest, createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { Catalog } from '../catalog/catalog.ts';
import { Holdings } from '../holdings.ts';
import { RegistryServer, type RegistryServerOptions } from './registry-server.ts';

let server: Server;
let port: number;
let arrived: number;

async function start(limits: Partial<RegistryServerOptions>): Promise<void> {
  const client = new FakeApiClient();
  const logger = silentLogger;
  const holdings = new Holdings({
    client,
    catalog: new Catalog(client),
    blobs: {} as never,
    pods: () => [],
    clock: systemClock,
    logger,
  });
  const access: RegistryServerOptions['access'] = {
    identify: async ({ headers }) => ({ name: String(headers.user), groups: [] }),
    may: async () => true,
    mayCreateNamespace: async () => true,
    issueToken: () => '',
  };
  const registry = new RegistryServer({ holdings, access, logger, ...limits });
  arrived = 0;
  server = createServer((incoming, response) => {
    arrived++;
    void registry.answer(incoming, response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  port = (server.address() as AddressInfo).port;
}

afterEach(() => server.close().closeAllConnections());

/** Starts a manifest push whose body never ends. */
function stalledPush(user: string): ClientRequest {
  const push = request({
    host: '127.0.0.1',
    port,
    method: 'PUT',
    path: '/v2/team/app/manifests/1',
    headers: { user },
    agent: false,
  });
  push.on('error', () => undefined).write('{');
  return push;
}

const ping = (user: string) => fetch(`http://127.0.0.1:${port}/v2/`, { headers: { user } });

test('service accounts of a namespace at its request limit get 429 while another user is served, and are served again afterwards', async () => {
  await start({ turnLimits: { running: 4, waitingPerUser: 2, waiting: 10 } });
  const pushes = ['a', 'b', 'c', 'd'].map((name) => stalledPush(`system:serviceaccount:team:${name}`));
  await expect.poll(() => arrived).toBe(4);
  const refused = await ping('system:serviceaccount:team:e');
  expect([refused.status, refused.headers.get('retry-after')]).toEqual([429, '1']);
  expect((await ping('other')).status).toBe(200);
  for (const push of pushes) push.destroy();
  await expect.poll(async () => (await ping('system:serviceaccount:team:e')).status).toBe(200);
});

test('the total number of waiting requests is limited, and a waiting request runs when a slot is free', async () => {
  await start({ turnLimits: { running: 1, waitingPerUser: 5, waiting: 1 } });
  const push = stalledPush('a');
  await expect.poll(() => arrived).toBe(1);
  const waiting = ping('b');
  await expect.poll(() => arrived).toBe(2);
  expect((await ping('c')).status).toBe(429);
  push.destroy();
  expect((await waiting).status).toBe(200);
});

test('a stalled manifest upload is disconnected', async () => {
  await start({ stalledMs: 50 });
  const [error] = await once(stalledPush('a'), 'error');
  expect(error).toMatchObject({ code: 'ECONNRESET' });
});
