/** Tests `createMany` against Trimast's API server and against a server without CreateMany streams. */
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createSecureServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiError } from '../api/status.ts';
import { resources, type TypedObject } from '../api/types.ts';
import { type HttpHarness, startHttpHarness } from '../apiserver/testing/http-harness.ts';
import { freePort } from '../lib/testing/free-port.ts';
import { ownHost } from '../lib/testing/own-host.ts';
import { MastersClient } from './masters-client.ts';

let http: HttpHarness;
beforeAll(async () => {
  http = await startHttpHarness();
});
afterAll(() => http.stop());

const clientOf = (port: number, host = '127.0.0.1') => {
  const { caFile, certFile, keyFile } = http.pki.files('admin');
  const [ca, cert, key] = [caFile, certFile, keyFile].map((file) => readFileSync(file, 'utf8'));
  return new MastersClient({
    server: `https://${host}:${port}`,
    serverName: 'localhost',
    namespace: '',
    ca,
    cert,
    key,
  });
};
const configMap = (name: string): TypedObject => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace: 'default' },
});
const stored = (name: string) => http.find(resources.configMaps, { namespace: 'default', name });

test('returns a separate result for each object, in input order', async () => {
  const client = clientOf(http.server.port);
  const names = Array.from({ length: 1_000 }, (_, index) => `one-${index}`);
  const created = await client.createMany(resources.configMaps, [...names, 'one-7', 'Größe'].map(configMap));
  client.close();
  expect(created.slice(0, names.length).map((one) => one.status === 'fulfilled' && one.value.name)).toEqual(names);
  const { uid, resourceVersion } = stored('one-7')!.metadata!;
  expect(created[7]).toEqual({
    status: 'fulfilled',
    value: { namespace: 'default', name: 'one-7', uid, resourceVersion },
  });
  expect(created.slice(names.length)).toMatchObject([
    { status: 'rejected', reason: { reason: 'AlreadyExists' } },
    { status: 'rejected', reason: { reason: 'Invalid' } },
  ]);
  expect(await client.createMany(resources.configMaps, [])).toEqual([]);
});

test('rejects an object that cannot be encoded, with the reason, and creates the others', async () => {
  const client = clientOf(http.server.port);
  const created = await client.createMany(resources.configMaps, [
    configMap('before'),
    { ...configMap('number'), data: { a: 7 } } as TypedObject,
    { ...configMap('secret'), kind: 'Secret' },
    null as unknown as TypedObject,
    configMap('after'),
  ]);
  client.close();
  expect(created.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected', 'rejected', 'fulfilled']);
  expect(created[1]).toMatchObject({ reason: { reason: 'BadRequest', message: expect.stringContaining('data') } });
  expect(created[2]).toMatchObject({ reason: { reason: 'BadRequest' } });
  expect(['number', 'secret'].map(stored)).toEqual([undefined, undefined]);
});

test.for([
  ['HTTP/1.1 only', createServer],
  ['no such call', createHttp2Server as unknown as typeof createServer],
] as const)('falls back to one request per object if the server has no CreateMany streams: %s', async ([, create]) => {
  const { certFile, keyFile } = http.pki.files('master');
  const tls = { cert: readFileSync(certFile), key: readFileSync(keyFile), allowHTTP1: true };
  let posts = 0;
  const old = create(tls, async (request: IncomingMessage, response: ServerResponse) => {
    if (request.httpVersionMajor === 2) return void response.writeHead(404).end();
    posts++;
    response.end(Buffer.concat(await Array.fromAsync(request)));
  });
  await new Promise<void>((resolve) => old.listen(0, '127.0.0.1', resolve));
  const client = clientOf((old.address() as AddressInfo).port);
  const created = await client.createMany(resources.configMaps, [configMap('a'), configMap('b')]);
  client.close();
  old.close();
  expect(created.map((one) => one.status === 'fulfilled' && one.value.name)).toEqual(['a', 'b']);
  expect(posts).toBe(2);
});

test('stops sending objects when the server cannot write', async () => {
  const { certFile, keyFile } = http.pki.files('master');
  const status = JSON.stringify(new ApiError('ServiceUnavailable', 'no majority').toStatus());
  // Encodes a `Created` message whose `Failure` has the status as field 3.
  const failure = Buffer.concat([Buffer.from([0x1a, ...varintBytesOf(status.length)]), Buffer.from(status)]);
  const created = Buffer.concat([Buffer.from([0x32, ...varintBytesOf(failure.length)]), failure]);
  const answer = Buffer.concat([Buffer.from([0, 0, 0, 0, created.length]), created]);
  answer.writeUInt32BE(created.length, 1);
  let asked = 0;
  const server = createHttp2Server({ cert: readFileSync(certFile), key: readFileSync(keyFile) });
  server.on('stream', (stream: ServerHttp2Stream) => {
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    let rest = Buffer.alloc(0);
    stream.on('data', (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1)) {
        rest = rest.subarray(5 + rest.readUInt32BE(1));
        asked++;
        stream.write(answer);
      }
    });
    stream.on('end', () => stream.end());
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const client = clientOf((server.address() as AddressInfo).port);
  const objects = Array.from({ length: 5_000 }, (_, index) => configMap(`waits-${index}`));
  const results = await client.createMany(resources.configMaps, objects);
  client.close();
  server.close();
  expect(results).toHaveLength(objects.length);
  expect(results.at(-1)).toMatchObject({ status: 'rejected', reason: { message: 'no majority' } });
  expect(asked).toBeLessThan(objects.length / 2);
});

function varintBytesOf(value: number): number[] {
  return value < 128 ? [value] : [(value & 127) | 128, value >> 7];
}

test('fails while its only server is unreachable, and succeeds once it knows a reachable master', async () => {
  const client = clientOf(await freePort(), ownHost);
  const alone = await client.createMany(resources.configMaps, [configMap('nobody')]);
  expect(alone).toMatchObject([{ status: 'rejected', reason: { reason: 'ServiceUnavailable' } }]);
  await client.follow([
    {
      addressType: 'IPv4',
      endpoints: [{ addresses: ['127.0.0.1'] }],
      ports: [{ name: 'https', port: http.server.port }],
    },
  ]);
  expect(await client.createMany(resources.configMaps, [configMap('elsewhere')])).toMatchObject([
    { status: 'fulfilled' },
  ]);
  client.close();
  expect(stored('elsewhere')).toBeDefined();
});
