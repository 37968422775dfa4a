/** Serves unary gRPC methods from functions that return a response or throw a GrpcError. */
import type { DescMethodUnary, DescService, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import type { Server, ServerUnaryCall, sendUnaryData } from '@grpc/grpc-js';
import { addService, type ServiceHandlers } from '../../lib/grpc/service.ts';
import { GrpcError, grpcStatus } from '../../lib/lean-grpc/status.ts';
import type { Logger } from '../../lib/logger.ts';

/** The handlers, by local method name. Omitted methods return UNIMPLEMENTED. */
export type UnaryMethods<S extends DescService> = {
  [K in keyof S['method']]?: S['method'][K] extends DescMethodUnary<infer I, infer O>
    ? (request: MessageShape<I>) => MessageInitShape<O> | Promise<MessageInitShape<O>>
    : never;
};

export function serveUnary<S extends DescService>(
  server: Server,
  service: S,
  methods: UnaryMethods<S>,
  logger: Logger,
): void {
  const handlers = Object.entries(methods).map(([name, method]) => {
    const answer = method as (request: unknown) => object | Promise<object>;
    const handle = ({ request }: ServerUnaryCall<unknown, object>, callback: sendUnaryData<object>) => {
      Promise.try(answer, request).then(
        (response) => callback(null, response),
        (error) => {
          const isExpected = error instanceof GrpcError;
          if (!isExpected) logger.error({ error, method: name }, 'a CSI call failed');
          callback({ code: isExpected ? error.status : grpcStatus.internal, details: String(error?.message ?? error) });
        },
      );
    };
    return [name, handle];
  });
  addService(server, service, Object.fromEntries(handlers) as ServiceHandlers<S>);
}
