import { once } from 'node:events';
import { connect, constants } from 'node:http2';
import * as grpc from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { createGrpcServer } from './server.ts';

test('a client that cancels many calls keeps its connection', async () => {
  const server = createGrpcServer({});
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (error, bound) =>
      error ? reject(error) : resolve(bound),
    ),
  );
  const session = connect(`http://127.0.0.1:${port}`);
  await once(session, 'connect');
  for (let round = 0; round < 15; round++) {
    for (let count = 0; count < 100; count++) {
      const stream = session.request({ ':method': 'POST', ':path': '/a/b', 'content-type': 'application/grpc' });
      stream.on('error', () => undefined);
      stream.close(constants.NGHTTP2_CANCEL);
    }
    await new Promise<void>((resolve, reject) => session.ping((error) => (error ? reject(error) : resolve())));
  }
  expect(session.destroyed).toBe(false);
  session.destroy();
  server.forceShutdown();
});
