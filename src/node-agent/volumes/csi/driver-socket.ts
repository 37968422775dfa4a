/** Calls over the unix socket of a driver. */
import { closeSync, constants, openSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import { Identity } from '../../../gen/csi/v1/csi_pb.ts';
import { asRpcError, RpcError } from '../../../lib/grpc/rpc-error.ts';
import { GrpcClient } from '../../../lib/grpc/service.ts';

/** As kubelet has it: making a file system on a large disk takes its time. */
export const CALL_TIMEOUT_MS = 120_000;
const MAX_MESSAGE_BYTES = 16 * 1024 * 1024;

const channelOptions: grpc.ClientOptions = {
  'grpc.max_receive_message_length': MAX_MESSAGE_BYTES,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
  'grpc.use_local_subchannel_pool': 1,
  // A proxy in the environment is not meant for these.
  'grpc.enable_http_proxy': 0,
};

export class DriverSocket {
  readonly #client: GrpcClient<typeof Identity>;
  /** The path of a socket has at most 107 bytes; an open folder has a short one. */
  readonly #folder: number;

  /** @throws Error when the folder of the socket is not there */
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
      throw inASentence(asRpcError(error), method.name, timeoutMs);
    }
  }

  close(): void {
    this.#client.close();
    closeSync(this.#folder);
  }
}

/** Pods and claims show it: the client's own words for these two are about sockets and load balancing. */
function inASentence(error: unknown, method: string, timeoutMs: number): unknown {
  if (!(error instanceof RpcError)) return error;
  const options = { cause: error };
  if (error.code === grpc.status.DEADLINE_EXCEEDED)
    return new RpcError(error.code, `the driver has not answered ${method} within ${timeoutMs / 1000} s`, options);
  if (error.code === grpc.status.UNAVAILABLE && /connect|connection|ECONN|ENOENT/i.test(error.details))
    return new RpcError(error.code, 'the driver does not answer on its socket: does it run?', options);
  return error;
}
