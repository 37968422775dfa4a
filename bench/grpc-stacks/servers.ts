/** The same two methods on three gRPC stacks, with mutual TLS. Messages are raw bytes, so no codec is measured. */
import { once } from 'node:events';
import { createSecureServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import * as grpc from '@grpc/grpc-js';
import { LeanServer, type Method, type TlsPems } from '../../src/lib/lean-grpc/index.ts';
import { framed, readMessages, reply, type Stack, streamPath, unaryPath, unchanged } from './protocol.ts';

/** Each function starts a server on loopback and resolves to its port. */
export const servers: Readonly<Record<Stack, (tls: TlsPems) => Promise<number>>> = {
  'lean-grpc'(tls) {
    const methods = new Map<string, Method>();
    methods.set(unaryPath, { kind: 'unary', handle: (_, call) => call.reply(reply) });
    methods.set(streamPath, {
      kind: 'stream',
      handle(call) {
        call.onMessage = () => void call.send(reply);
      },
    });
    return new LeanServer({ methods, tls, onFailure: (_, error) => console.error(error) }).listen('127.0.0.1', 0);
  },

  async 'node:http2'(tls) {
    const server = createSecureServer({ ...tls, requestCert: true });
    server.on('stream', (stream: ServerHttp2Stream) => {
      stream.on('error', () => stream.destroy());
      stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
      readMessages(stream, () => stream.write(framed(reply)));
      stream.on('end', () => stream.end());
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  },

  'grpc-js'(tls) {
    const server = new grpc.Server({ 'grpc.enable_channelz': 0 });
    const unary: grpc.handleUnaryCall<Buffer, Buffer> = (_, respond) => respond(null, reply);
    const stream: grpc.handleBidiStreamingCall<Buffer, Buffer> = (call) => call.on('data', () => call.write(reply));
    server.register(unaryPath, unary, unchanged, unchanged, 'unary');
    server.register(streamPath, stream, unchanged, unchanged, 'bidi');
    const credentials = grpc.ServerCredentials.createSsl(
      tls.ca,
      [{ cert_chain: tls.cert, private_key: tls.key }],
      true,
    );
    return new Promise((resolve, reject) =>
      server.bindAsync('127.0.0.1:0', credentials, (error, port) => (error ? reject(error) : resolve(port))),
    );
  },
};
