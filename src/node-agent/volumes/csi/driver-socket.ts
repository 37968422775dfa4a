/** gRPC calls over a CSI driver's Unix socket. */
import { closeSync, constants, openSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import { Identity } from '../../../gen/csi/v1/csi_pb.ts';
import { asRpcError, RpcError } from '../../../lib/grpc/rpc-error.ts';
import { GrpcClient } from '../../../lib/grpc/service.ts';

/**
 * The default timeout of a call, the same as in kubelet. It is long because creating a file system on a large disk is
 * slow.
 */
export const CALL_TIMEOUT_MS = 120_000;
const MAX_MESSAGE_BYTES = 16 * 1024 * 1024;
/** Matches the gRPC client's own texts for a failed socket. A driver's error may also mention a connection. */
const socketFailure = /^(No connection established|Connection dropped$|(read|write) ECONNRESET$)/;

const channelOptions: grpc.ClientOptions = {
  'grpc.max_receive_message_length': MAX_MESSAGE_BYTES,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
  'grpc.use_local_subchannel_pool': 1,
  // HTTP proxy settings in the environment must not apply to these calls.
  'grpc.enable_http_proxy': 0,
};

export class DriverSocket {
  readonly #client: GrpcClient<typeof Identity>;
  /**
   * The descriptor of the socket's directory. Socket paths are limited to 107 bytes, so the client connects through
   * `/proc/self/fd`.
   */
  readonly #folder: number;

  /** @throws Error when the socket's directory does not exist */
  constructor(path: string) {
    this.#folder = openSync(dirname(path), constants.O_RDONLY | constants.O_DIRECTORY);
    const address = `unix:${join(`/proc/self/fd/${this.#folder}`, basename(path))}`;
    this.#client = new GrpcClient(Identity, address, grpc.credentials.createInsecure(), channelOptions);
  }

  /** @throws RpcError */
  async call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    timeoutMs = CALL_TIMEOUT_MS,
  ): Promise<MessageShape<O>> {
    try {
      return await this.#client.unary(method, request, { deadline: Date.now() + timeoutMs });
    } catch (error) {
      throw withReadableMessage(asRpcError(error), method.name, timeoutMs);
    }
  }

  close(): void {
    this.#client.close();
    closeSync(this.#folder);
  }
}

/**
 * Rewrites timeout and connection errors for pod and claim events, because gRPC's own texts are about sockets and load
 * balancing.
 */
function withReadableMessage(error: unknown, method: string, timeoutMs: number): unknown {
  if (!(error instanceof RpcError)) return error;
  const options = { cause: error };
  if (error.code === grpc.status.DEADLINE_EXCEEDED)
    return new RpcError(error.code, `the driver has not responded to ${method} within ${timeoutMs / 1000} s`, options);
  if (error.code === grpc.status.UNAVAILABLE && socketFailure.test(error.details))
    return new RpcError(error.code, "cannot connect to the driver's socket: check that the driver is running", options);
  return error;
}
