/**
 * An OTLP gRPC receiver that counts records. It decodes as little as possible, because it shares the machine with the
 * sender under test.
 */
import { fromBinary } from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import {
  type ExportLogsServiceRequest,
  ExportLogsServiceRequestSchema,
} from '../../src/gen/opentelemetry/proto/collector/logs/v1/logs_service_pb.ts';
import { ProtoReader } from '../../src/lib/lean-grpc/index.ts';

const resourceLogsField = 1;
const scopeLogsField = 2;
const logRecordsField = 2;

export class OtlpCounter {
  readonly #server = new grpc.Server({ 'grpc.max_receive_message_length': -1 });
  records = 0;
  requests = 0;
  /** The first request, fully decoded so that its content can be checked. */
  first: ExportLogsServiceRequest | undefined;

  constructor() {
    const method: grpc.MethodDefinition<Buffer, Buffer> = {
      path: '/opentelemetry.proto.collector.logs.v1.LogsService/Export',
      requestStream: false,
      responseStream: false,
      requestSerialize: (bytes) => bytes,
      requestDeserialize: (bytes) => bytes,
      responseSerialize: (bytes) => bytes,
      responseDeserialize: (bytes) => bytes,
    };
    const take: grpc.handleUnaryCall<Buffer, Buffer> = ({ request }, answer) => {
      this.first ??= fromBinary(ExportLogsServiceRequestSchema, request);
      this.records += countRecords(request);
      this.requests++;
      answer(null, Buffer.alloc(0));
    };
    this.#server.addService({ export: method }, { export: take });
  }

  /** Starts the server and returns its port. */
  listen(): Promise<number> {
    return new Promise((resolve, reject) => {
      const done = (error: Error | null, port: number) => (error ? reject(error) : resolve(port));
      this.#server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), done);
    });
  }

  close(): void {
    this.#server.forceShutdown();
  }
}

function countRecords(request: Uint8Array): number {
  let count = 0;
  for (const resourceLogs of messagesIn(request, resourceLogsField))
    for (const scopeLogs of messagesIn(resourceLogs, scopeLogsField))
      for (const _ of messagesIn(scopeLogs, logRecordsField)) count++;
  return count;
}

function* messagesIn(message: Uint8Array, field: number): Generator<Uint8Array> {
  const reader = new ProtoReader(message);
  while (reader.next()) {
    if (reader.field === field) yield reader.bytes();
    else reader.skip();
  }
}
