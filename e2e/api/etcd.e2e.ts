/** Tests the etcd API of a real cluster over mutual TLS, without etcd's own tools. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster as ClusterService, KV, Maintenance } from '../../src/gen/etcd/etcdserverpb/rpc_pb.ts';
import { clientCredentials, GrpcClient } from '../../src/lib/grpc/service.ts';
import { sharedCluster } from '../support/shared-cluster.ts';

interface EtcdAccess {
  readonly endpoints: readonly string[];
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

const cluster = sharedCluster();
let access: EtcdAccess;
const clients: { close(): void }[] = [];

beforeAll(async () => {
  access = JSON.parse(await cluster.must('status', '-o', 'json')).etcd;
});

afterAll(async () => {
  for (const client of clients) client.close();
});

const bytes = (text: string) => Buffer.from(text);
const addresses = () => access.endpoints.map((endpoint) => endpoint.replace('https://', ''));

function client<S extends typeof KV | typeof ClusterService | typeof Maintenance>(
  service: S,
  master: number,
  files: Pick<EtcdAccess, 'caFile' | 'certFile' | 'keyFile'> = access,
): GrpcClient<S> {
  const one = new GrpcClient(service, addresses()[master]!, clientCredentials(files));
  clients.push(one);
  return one;
}

test('a write that one master acknowledges is readable on the next master', async () => {
  for (const master of [0, 1, 2]) {
    const { header } = await client(KV, master).unary(KV.method.put, {
      key: bytes('e2e/a'),
      value: bytes(`${master}`),
    });
    const found = await client(KV, (master + 1) % 3).unary(KV.method.range, { key: bytes('e2e/a') });
    expect(found.kvs[0]).toMatchObject({ value: bytes(`${master}`), modRevision: header!.revision });
  }
});

test('Kubernetes objects are readable, and a delete is rejected with advice to use kubectl', async () => {
  const key = { key: bytes('/registry/core/namespaces/default') };
  const { kvs } = await client(KV, 0).unary(KV.method.range, key);
  expect(JSON.parse(Buffer.from(kvs[0]!.value).toString())).toMatchObject({ kind: 'Namespace' });
  await expect(client(KV, 0).unary(KV.method.deleteRange, key)).rejects.toMatchObject({
    code: grpc.status.PERMISSION_DENIED,
    details: expect.stringContaining('kubectl'),
  });
  expect((await client(KV, 0).unary(KV.method.range, key)).count).toBe(1n);
});

test('lists all members, and every member reports the same leader', async () => {
  const { members } = await client(ClusterService, 0).unary(ClusterService.method.memberList, {});
  expect(members.map((member) => member.clientURLs[0])).toEqual(access.endpoints);
  const leaders = await Promise.all(
    [0, 1, 2].map(async (master) => (await client(Maintenance, master).unary(Maintenance.method.status, {})).leader),
  );
  expect(new Set(leaders).size).toBe(1);
});

test('GET /health accepts an etcd client certificate, and rejects a cluster certificate without etcd access', async () => {
  const ask = async (
    path: string,
    { caFile, certFile, keyFile }: Pick<EtcdAccess, 'caFile' | 'certFile' | 'keyFile'>,
  ) => {
    const files = { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) };
    const outgoing = request(`${access.endpoints[0]}${path}`, files).end();
    const [answer] = (await once(outgoing, 'response')) as [IncomingMessage];
    return [answer.statusCode, JSON.parse(Buffer.concat(await answer.toArray()).toString())];
  };
  expect(await ask('/health', access)).toEqual([200, { health: 'true', reason: '' }]);
  const pki = dirname(access.certFile);
  const lb = { caFile: access.caFile, certFile: join(pki, 'lb.crt'), keyFile: join(pki, 'lb.key') };
  expect(await ask('/health', lb)).toMatchObject([403, { message: expect.stringContaining('trimast:etcd-clients') }]);
});

test('rejects a cluster certificate without etcd access, and survives bytes that are not HTTP/2', async () => {
  const pki = dirname(access.certFile);
  const lb = { caFile: access.caFile, certFile: join(pki, 'lb.crt'), keyFile: join(pki, 'lb.key') };
  await expect(client(KV, 0, lb).unary(KV.method.range, { key: bytes('a') })).rejects.toMatchObject({
    code: grpc.status.PERMISSION_DENIED,
    details: expect.stringContaining('trimast:etcd-clients'),
  });
  const [host, port] = addresses()[0]!.split(':');
  const socket = connect(Number(port), host);
  socket.on('error', () => undefined);
  socket.write(Buffer.from(Array.from({ length: 3_000 }, (_, index) => (index * 7919) % 251)));
  socket.resume();
  await new Promise((resolve) => socket.once('close', resolve));
  expect((await client(KV, 0).unary(KV.method.range, { key: bytes('e2e/a') })).count).toBe(1n);
});
