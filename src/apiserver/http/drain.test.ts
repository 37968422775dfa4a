/** Tests a draining server, which still serves requests but tells clients to reconnect elsewhere. */

import { connect } from 'node:http2';
import { Agent, request } from 'node:https';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { loadBalancerCertificate } from '../../pki/identities.ts';
import { type HttpHarness, startHttpHarness } from '../testing/http-harness.ts';

let harness: HttpHarness;
let ready: string | undefined;

beforeEach(async () => {
  ready = undefined;
  harness = await startHttpHarness({ readiness: { shutdown: () => ready } });
});
afterEach(() => harness.stop());

test('drain: requests are served, each HTTP/1.1 response closes its connection, and /readyz fails', async () => {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const get = (path: string) =>
    new Promise<{ status: number; connection: string | undefined }>((resolve, reject) => {
      const target = { host: '127.0.0.1', port: harness.server.port, path, agent, ...harness.tlsOf('admin') };
      request(target, (response) => {
        response.resume();
        const { statusCode = 0, headers } = response;
        response.once('end', () => resolve({ status: statusCode, connection: headers.connection }));
      })
        .once('error', reject)
        .end();
    });
  expect(await get('/version')).toEqual({ status: 200, connection: 'keep-alive' });
  ready = 'this master is shutting down';
  harness.server.drain();
  expect(await get('/version')).toEqual({ status: 200, connection: 'close' });
  expect((await get('/readyz')).status).toBe(500);
  agent.destroy();
});

test("drain: closes a load balancer's idle health check connection, but not another client's connection", async () => {
  await harness.pki.ensure('lb', loadBalancerCertificate('lb'));
  const endsOf = async (as: string) => {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const ended = vi.fn();
    const target = { host: '127.0.0.1', port: harness.server.port, path: '/readyz', agent, ...harness.tlsOf(as) };
    await new Promise((resolve, reject) => {
      const call = request(target, (response) => response.resume().once('end', resolve));
      call.once('socket', (socket) => socket.once('close', ended));
      call.once('error', reject).end();
    });
    return { agent, ended };
  };
  const [balancer, client] = [await endsOf('lb'), await endsOf('admin')];
  harness.server.drain();
  await vi.waitFor(() => expect(balancer.ended).toHaveBeenCalled(), 10_000);
  expect(client.ended).not.toHaveBeenCalled();
  for (const { agent } of [balancer, client]) agent.destroy();
});

test('drain: an existing HTTP/2 session gets GOAWAY, and a new connection is still served', async () => {
  const url = `https://127.0.0.1:${harness.server.port}`;
  const session = connect(url, harness.tlsOf('admin') as object);
  const statusOf = (stream: ReturnType<typeof session.request>) =>
    new Promise<number>((resolve, reject) => {
      stream.once('response', (headers) => resolve(Number(headers[':status'])));
      stream.once('error', reject);
      stream.resume();
    });
  expect(await statusOf(session.request({ ':path': '/version' }))).toBe(200);
  const goneAway = new Promise((resolve) => session.once('goaway', resolve));
  harness.server.drain();
  await goneAway;
  session.close();
  const { status } = await harness.call('GET', '/version');
  expect(status).toBe(200);
});

test('drain: a new session gets GOAWAY only after its first request', async () => {
  harness.server.drain();
  const session = connect(`https://127.0.0.1:${harness.server.port}`, harness.tlsOf('admin') as object);
  const goneAway = new Promise<number>((resolve) => session.once('goaway', (_, lastStreamId) => resolve(lastStreamId)));
  // If the server sent GOAWAY before any request, it would arrive together with the server's settings.
  await new Promise((resolve) => session.once('remoteSettings', resolve));
  await new Promise((resolve) => setImmediate(resolve));
  const stream = session.request({ ':path': '/version' });
  const status = new Promise((resolve, reject) => {
    stream.once('response', (headers) => resolve(headers[':status']));
    stream.once('error', reject);
  });
  stream.resume();
  expect(await status).toBe(200);
  expect(await goneAway).toBe(1);
  session.close();
});
