/**
 * Serves unary gRPC methods to clients on this machine.
 *
 * It uses `LeanServer` because older Go clients send the socket's path as `:authority`, which node:http2 rejects.
 */
import {
  create,
  type DescMessage,
  type DescMethodUnary,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import { LeanServer, type Method } from '../../lib/lean-grpc/index.ts';
import type { Logger } from '../../lib/logger.ts';
import type { SocketServer } from './unix-listener.ts';

const MAX_REQUEST_BYTES = 64 * 1024;
const MAX_CALLS_PER_CONNECTION = 100;

/** `handle` refuses a call by throwing a GrpcError. */
export function unary<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  handle: (request: MessageShape<I>) => MessageInitShape<O> | Promise<MessageInitShape<O>>,
): [string, Method] {
  const { parent, name, input, output } = method;
  return [
    `/${parent.typeName}/${name}`,
    {
      kind: 'unary',
      async handle(bytes, call) {
        const response = await handle(fromBinary(input, bytes));
        call.reply(toBinary(output, create(output, response)));
      },
    },
  ];
}

export function unaryServer(methods: readonly [string, Method][], logger: Logger): SocketServer {
  return new LeanServer({
    methods: new Map(methods),
    limits: { maxMessageBytes: MAX_REQUEST_BYTES, maxStreamsPerConnection: MAX_CALLS_PER_CONNECTION },
    onFailure: (path, error) => logger.error({ err: error, path }, 'call failed'),
  });
}
