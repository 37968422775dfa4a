import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import { ClusterService } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { GrpcClient, methodDefinition } from '../../lib/grpc/service.ts';
import { withSnapshot } from './snapshot-source.ts';

test('withSnapshot cancels the call if the snapshot cannot be written', async () => {
  const server = new grpc.Server();
  onTestFinished(() => server.forceShutdown());
  let cancelled: Promise<unknown> | undefined;
  const snapshot = (call: grpc.ServerWritableStream<object, object>) => {
    cancelled = once(call, 'cancelled');
    call.write({ message: { case: 'header', value: { clusterId: 'c' } } });
  };
  server.addService({ snapshot: methodDefinition(ClusterService.method.snapshot) }, { snapshot });
  const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', grpc.ServerCredentials.createInsecure());
  const client = new GrpcClient(ClusterService, `127.0.0.1:${port}`, grpc.credentials.createInsecure());
  onTestFinished(() => client.close());

  await expect(withSnapshot(client, () => Promise.reject(new Error('disk full')))).rejects.toThrow('disk full');
  await expect(cancelled).resolves.toBeDefined();
});

test('withSnapshot gives up on a port that accepts the connection and stays silent', async () => {
  const server = createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const client = new GrpcClient(ClusterService, `127.0.0.1:${port}`, grpc.credentials.createSsl());
  onTestFinished(() => client.close());

  await expect(withSnapshot(client, async () => undefined, 200)).rejects.toThrow('did not start a snapshot within');
});
