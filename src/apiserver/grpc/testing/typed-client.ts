/** A test client that uses a stock gRPC library and the published `.proto` files. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { createFileRegistry, type DescMethod, fromBinary, toJson } from '@bufbuild/protobuf';
import { type FileDescriptorSet, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import * as grpc from '@grpc/grpc-js';
import { clientCredentials, methodDefinition } from '../../../lib/grpc/service.ts';
import type { HttpHarness } from '../../testing/http-harness.ts';

// biome-ignore lint/suspicious/noExplicitAny: tests look into answers freely
type Any = any;

const root = join(import.meta.dirname, '../../../..');
const buf = join(root, 'node_modules/.bin/buf');

export const published: FileDescriptorSet = fromBinary(
  FileDescriptorSetSchema,
  execFileSync(buf, ['build', '-o', '-'], { cwd: root, maxBuffer: 64 << 20 }),
);
const registry = createFileRegistry(published);

/** Looks up a method. `service` is a name such as `core.v1.CoreService`. */
export function methodOf(service: string, name: string): DescMethod {
  return registry.getService(`trimast.api.${service}`)!.methods.find((one) => one.name === name)!;
}

function metadataOf(headers: Record<string, string>): grpc.Metadata {
  const metadata = new grpc.Metadata();
  for (const [key, value] of Object.entries(headers)) metadata.set(key, value);
  return metadata;
}

export class TypedClient extends grpc.Client {
  constructor(http: HttpHarness, user: string, options: grpc.ChannelOptions = {}) {
    super(`127.0.0.1:${http.server.port}`, clientCredentials(http.pki.files(user)), {
      'grpc.ssl_target_name_override': 'localhost',
      ...options,
    });
  }

  call(service: string, name: string, request: object, headers: Record<string, string> = {}) {
    const method = methodOf(service, name);
    const { path, requestSerialize, responseDeserialize } = methodDefinition(method);
    return new Promise<Record<string, Any>>((resolve, reject) =>
      this.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        metadataOf(headers),
        (error, answer) => (error ? reject(error) : resolve(toJson(method.output, answer as never) as object)),
      ),
    );
  }

  stream(service: string, name: string, request: object): grpc.ClientReadableStream<Any> {
    const { path, requestSerialize, responseDeserialize } = methodDefinition(methodOf(service, name));
    return this.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request);
  }

  both(service: string, name: string, headers: Record<string, string> = {}): grpc.ClientDuplexStream<Any, Any> {
    const { path, requestSerialize, responseDeserialize } = methodDefinition(methodOf(service, name));
    return this.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, metadataOf(headers));
  }
}
