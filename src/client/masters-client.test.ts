import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { EndpointSlice } from '../api/generated/types/discovery-v1.ts';
import { ApiError } from '../api/status.ts';
import { resources } from '../api/types.ts';
import { freePort } from '../lib/testing/free-port.ts';
import { ownHost } from '../lib/testing/own-host.ts';
import { masterCertificate } from '../pki/identities.ts';
import { PkiDirectory } from '../pki/pki-directory.ts';
import { HttpsTransport } from './https-transport.ts';
import { MastersClient } from './masters-client.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-masters-'));
const servers: Server[] = [];
let ca: string;
let tls: { cert: Buffer; key: Buffer };

beforeAll(async () => {
  const pki = new PkiDirectory(folder);
  await pki.init('test');
  await pki.ensure('master', masterCertificate({ name: 'm1', addresses: [], clusterDomain: 'cluster.local' }));
  const { caFile, certFile, keyFile } = pki.files('master');
  ca = readFileSync(caFile, 'utf8');
  tls = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
});

afterAll(() => {
  for (const server of servers) stop(server);
  rmSync(folder, { recursive: true });
});

interface Master {
  readonly server: Server;
  readonly port: number;
  readonly posts: () => number;
}

/** Starts a fake master that responds with an object named `name`. With `drops`, it drops the connection on a write. */
async function master(name: string, { drops = false } = {}): Promise<Master> {
  let posts = 0;
  const server = createServer(tls, (request, response) => {
    if (request.method === 'POST') posts++;
    if (request.method === 'POST' && drops) request.socket.destroy();
    else response.end(JSON.stringify({ metadata: { name } }));
  });
  servers.push(server);
  const port = await freePort();
  await new Promise<void>((resolve) => server.listen(port, ownHost, resolve));
  return { server, port, posts: () => posts };
}

function stop(server: Server): void {
  server.close();
  server.closeAllConnections();
}

const sliceOf = ({ port }: Master): EndpointSlice => ({
  addressType: 'IPv4',
  endpoints: [{ addresses: [ownHost] }],
  ports: [{ name: 'https', port }],
});

const clientOf = ({ port }: Master) =>
  new MastersClient({ server: `https://${ownHost}:${port}`, serverName: 'kubernetes', ca, namespace: 'default' });

const key = { namespace: 'default', name: 'any' };
const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: key };

test('reads and watches give up on a frozen master, but keep waiting for a silent one that responds to probes', async () => {
  const [frozen, healthy] = [await master('frozen'), await master('healthy')];
  const client = clientOf(healthy);
  await client.follow([sliceOf(frozen), sliceOf(healthy)]);
  let probes = 0;
  let isFrozen = false;
  frozen.server.removeAllListeners('request').on('request', ({ url }, response) => {
    if (url !== '/livez' || isFrozen) return;
    probes++;
    response.end('ok');
  });
  const watches = [1, 2].map(() => client.watch(resources.configMaps, {})[Symbol.asyncIterator]().next());
  const outcomes = Promise.allSettled(watches);
  let answered = 0;
  const reads = [1, 2].map(() => client.get(resources.configMaps, key).finally(() => answered++));
  await expect.poll(() => probes, { timeout: 30_000 }).toBeGreaterThan(1);
  expect(answered).toBe(1);
  isFrozen = true;
  expect((await Promise.all(reads)).map(({ metadata }) => metadata?.name)).toEqual(['healthy', 'healthy']);
  const failed = (await outcomes).flatMap((one) => (one.status === 'rejected' ? [one.reason.message] : []));
  expect(failed).toEqual([expect.stringContaining('has stopped responding')]);
  client.close();
}, 60_000);

test('a watch survives one probe that times out, as when the client process stalls', async () => {
  const [quiet, other] = [await master('quiet'), await master('other')];
  const client = clientOf(other);
  const endpoints = [{ addresses: [ownHost], conditions: { ready: false } }];
  await client.follow([sliceOf(quiet), { ...sliceOf(other), endpoints }]);
  let probes = 0;
  let sendEvent = () => {};
  quiet.server.removeAllListeners('request').on('request', ({ url }, response) => {
    if (url !== '/livez') sendEvent = () => void response.end(`${JSON.stringify({ type: 'ADDED', object })}\n`);
    else if (++probes === 2) response.end('ok');
    else if (probes > 2) sendEvent();
  });
  const { value } = await client.watch(resources.configMaps, {})[Symbol.asyncIterator]().next();
  expect(value.type).toBe('ADDED');
  client.close();
}, 60_000);

test('a master whose endpoint is not ready gets no requests while another master is ready', async () => {
  const [withdrawn, serving] = [await master('withdrawn'), await master('serving')];
  const client = clientOf(withdrawn);
  const endpoints = [{ addresses: [ownHost], conditions: { ready: false } }];
  await client.follow([{ ...sliceOf(withdrawn), endpoints }, sliceOf(serving)]);
  for (const _ of [1, 2]) expect((await client.get(resources.configMaps, key)).metadata?.name).toBe('serving');
  client.close();
});

test('requests rotate among the masters, and skip a master that is down', async () => {
  const [given, a, b] = await Promise.all(['given', 'a', 'b'].map((name) => master(name)));
  const client = clientOf(given!);
  await client.follow([sliceOf(a!), sliceOf(b!)]);
  const ask = async (count: number) => {
    const names: (string | undefined)[] = [];
    while (names.length < count) names.push((await client.get(resources.configMaps, key)).metadata?.name);
    return names.sort();
  };
  expect(await ask(4)).toEqual(['a', 'a', 'b', 'b']);
  stop(a!.server);
  expect(await ask(4)).toEqual(['b', 'b', 'b', 'b']);
  expect((await client.create(resources.configMaps, object)).metadata?.name).toBe('b');
  stop(b!.server);
  expect(await ask(1)).toEqual(['given']);
  client.close();
});

test("an unreachable master is left out of the list, and requests go to the kubeconfig's server", async () => {
  const [given, gone] = await Promise.all([master('given'), master('gone')]);
  stop(gone.server);
  const client = clientOf(given);
  await client.follow([sliceOf(gone)]);
  expect(client.masters).toEqual([]);
  expect((await client.get(resources.configMaps, key)).metadata?.name).toBe('given');
  client.close();
});

test('a write that may have arrived is not sent again', async () => {
  const [given, dropping] = await Promise.all([master('given'), master('dropping', { drops: true })]);
  const client = clientOf(given);
  await client.follow([sliceOf(dropping)]);
  await expect(client.create(resources.configMaps, object)).rejects.toMatchObject({ reason: 'ServiceUnavailable' });
  expect([dropping.posts(), given.posts()]).toEqual([1, 0]);
  client.close();
});

const socketError = (syscall: string, code: string) => Object.assign(new Error(code), { syscall, code });

test.each([
  ['read ETIMEDOUT', 0, socketError('read', 'ETIMEDOUT')],
  ['write EHOSTUNREACH', 0, socketError('write', 'EHOSTUNREACH')],
  ['connect ETIMEDOUT', 1, socketError('connect', 'ETIMEDOUT')],
  ['getaddrinfo EAI_AGAIN', 1, socketError('getaddrinfo', 'EAI_AGAIN')],
  [
    'failed connections to all addresses',
    1,
    Object.assign(new AggregateError([socketError('connect', 'ECONNREFUSED')]), { code: 'ECONNREFUSED' }),
  ],
])('after %s, a write is sent again %i times', async (_, times, cause) => {
  const [given, failing] = await Promise.all([master('given'), master('failing')]);
  const client = clientOf(given);
  await client.follow([sliceOf(failing)]);
  using send = vi.spyOn(HttpsTransport.prototype, 'send');
  send.mockRejectedValueOnce(new ApiError('ServiceUnavailable', 'failed', undefined, { cause }));
  const [{ status }] = await Promise.allSettled([client.create(resources.configMaps, object)]);
  client.close();
  expect([status, given.posts()]).toEqual([times === 0 ? 'rejected' : 'fulfilled', times]);
});
