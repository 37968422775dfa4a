/** Adds server reflection (grpc.reflection.v1 and v1alpha) to a grpc-js server. */
import type { DescService, MessageInitShape } from '@bufbuild/protobuf';
import type * as grpc from '@grpc/grpc-js';
import { Health } from '../gen/grpc/health/v1/health_pb.ts';
import {
  ServerReflection,
  type ServerReflectionRequest,
  type ServerReflectionResponseSchema,
} from '../gen/grpc/reflection/v1/reflection_pb.ts';
import { ReflectionIndex, withImports } from '../lib/grpc/reflection.ts';
import { methodDefinition } from '../lib/grpc/service.ts';

type Call = grpc.ServerDuplexStream<ServerReflectionRequest, MessageInitShape<typeof ServerReflectionResponseSchema>>;

/** v1alpha has the same messages as v1. */
const paths = ['grpc.reflection.v1', 'grpc.reflection.v1alpha'].map(
  (version) => `/${version}.ServerReflection/ServerReflectionInfo`,
);

/** Adds reflection for the given services and the health service. */
export function addReflectionService(server: grpc.Server, services: readonly DescService[]): void {
  const all = [...services, Health];
  // Built on the first reflection request, which most processes never receive.
  let index: ReflectionIndex | undefined;
  const definition = methodDefinition(ServerReflection.method.serverReflectionInfo);
  const handler = (call: Call) => {
    call.on('data', (request) => {
      index ??= new ReflectionIndex(
        withImports(all.map(({ file }) => file)),
        all.map(({ typeName }) => typeName),
      );
      // Stops reading from a client that does not read its responses.
      const written = call.write({
        validHost: request.host,
        originalRequest: request,
        messageResponse: index.answer(request.messageRequest),
      });
      if (!written) {
        call.pause();
        call.once('drain', () => call.resume());
      }
    });
    call.on('end', () => call.end());
  };
  for (const path of paths) server.addService({ info: { ...definition, path } }, { info: handler });
}
