/** A gRPC channel to the Unix socket of a device plugin or DRA driver. */
import { closeSync, constants, openSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type {
  DescMessage,
  DescMethodServerStreaming,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import { asRpcError } from '../../lib/grpc/rpc-error.ts';
import { withoutChannelz } from '../../lib/grpc/server.ts';
import { methodDefinition } from '../../lib/grpc/service.ts';

const CONNECT_TIMEOUT_MS = 10_000;
const MAX_MESSAGE_BYTES = 16 * 1024 * 1024;

const channelOptions: grpc.ClientOptions = {
  ...withoutChannelz,
  'grpc.max_receive_message_length': MAX_MESSAGE_BYTES,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 5_000,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_http_proxy': 0,
};

export class PluginClient {
  readonly #client: grpc.Client;
  /**
   * The descriptor of the socket's directory. Socket paths are limited to 107 bytes, so the client connects through
   * `/proc/self/fd`.
   */
  readonly #folder: number;
  readonly #streams = new Set<grpc.ClientReadableStream<object>>();
  #isClosed = false;

  /** @throws Error when the socket's directory cannot be opened, or the connection is not ready in time */
  static async connect(path: string): Promise<PluginClient> {
    const client = new PluginClient(path);
    const error = await new Promise((resolve) => client.#client.waitForReady(Date.now() + CONNECT_TIMEOUT_MS, resolve));
    if (!error) return client;
    client.close();
    throw new Error(`could not connect to ${path} within ${CONNECT_TIMEOUT_MS / 1000} s`, { cause: error });
  }

  private constructor(path: string) {
    this.#folder = openSync(dirname(path), constants.O_RDONLY | constants.O_DIRECTORY);
    const address = `unix:/proc/self/fd/${this.#folder}/${basename(path)}`;
    this.#client = new grpc.Client(address, grpc.credentials.createInsecure(), channelOptions);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** @throws Error that names the method */
  call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    timeoutMs: number,
  ): Promise<MessageShape<O>> {
    const { path, requestSerialize, responseDeserialize } = methodDefinition(method);
    const options = { deadline: Date.now() + timeoutMs };
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        options,
        (error, response) => {
          if (error)
            reject(new Error(`${method.name} failed: ${(asRpcError(error) as Error).message}`, { cause: error }));
          else resolve(response as MessageShape<O>);
        },
      );
    });
  }

  /** Calls a method that takes an empty request. Resolves with the status that ends the stream. */
  stream<I extends DescMessage, O extends DescMessage>(
    method: DescMethodServerStreaming<I, O>,
    onMessage: (message: MessageShape<O>) => void,
  ): Promise<grpc.StatusObject> {
    const { path, requestSerialize, responseDeserialize } = methodDefinition(method);
    const stream = this.#client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, {});
    this.#streams.add(stream);
    stream.on('data', (message) => this.#streams.has(stream) && onMessage(message));
    // Ignores the error event, because the status event carries the same error.
    stream.on('error', () => undefined);
    return new Promise((resolve) => {
      stream.on('status', (status) => {
        this.#streams.delete(stream);
        resolve(status);
      });
    });
  }

  /** Keeps the channel connected, and reports each success or failure of connecting. */
  monitor(onState: (isConnected: boolean) => void): void {
    if (this.#isClosed) return;
    const channel = this.#client.getChannel();
    const state = channel.getConnectivityState(true);
    channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, () => this.monitor(onState));
    if (state === grpc.connectivityState.READY) onState(true);
    if (state === grpc.connectivityState.TRANSIENT_FAILURE) onState(false);
  }

  /** Cancels the streams. Unary calls in flight run to completion. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const stream of this.#streams) stream.cancel();
    this.#streams.clear();
    this.#client.close();
    closeSync(this.#folder);
  }
}
