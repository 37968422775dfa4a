/** Stands in for `GrpcClient` and `reach`, which agents and masters use to call a master's gRPC port. */
import { create, type DescMethod } from '@bufbuild/protobuf';
import { connectivityState, status } from '@grpc/grpc-js';
import type { Master } from '../master/master.ts';
import { Connection } from '../runtime/connection.ts';
import { CallEnd } from '../runtime/grpc.ts';
import { currentHost } from '../runtime/host.ts';

function masterAt(address: string): Master {
  return currentHost().world.masters.find(({ grpcAddress }) => grpcAddress === address)!;
}

function connect(master: Master): Promise<Connection> {
  return Connection.open(master).catch(({ message }: Error) => {
    throw Object.assign(new Error(message), { code: status.UNAVAILABLE });
  });
}

export async function reach(address: string): Promise<void> {
  const connection = await connect(masterAt(address));
  connection.close(connection.client);
}

export class GrpcClient {
  readonly #master: Master;
  #connection: Connection | undefined;
  #connecting: Promise<void> | undefined;

  constructor(_service: unknown, address: string) {
    this.#master = masterAt(address);
  }

  get state(): connectivityState {
    if (this.#connecting) return connectivityState.CONNECTING;
    return this.#connection?.isOpenAtClient ? connectivityState.READY : connectivityState.IDLE;
  }

  async ready(): Promise<void> {
    if (this.#connection?.isOpenAtClient) return;
    this.#connecting ??= connect(this.#master)
      .then((connection) => {
        this.#connection = connection;
      })
      .finally(() => {
        this.#connecting = undefined;
      });
    await this.#connecting;
  }

  close(): void {
    this.#connection?.close(this.#connection.client);
  }

  bidiStream(method: DescMethod, request?: object): CallEnd {
    const connection = this.#connection!;
    const client = new CallEnd(connection, connection.client, method.input);
    connection.send(connection.client, () => {
      const server = new CallEnd(connection, connection.server, method.output);
      [client.peer, server.peer] = [server, client];
      server.request = request && create(method.input, request as never);
      this.#master.grpc.handle(method, server);
    });
    if (!connection.isOpenAtClient) setImmediate(() => client.abort(status.UNAVAILABLE, 'the connection is closed'));
    return client;
  }

  unary(method: DescMethod, request: object, { deadline }: { readonly deadline: number }): Promise<object> {
    const { promise, resolve, reject } = Promise.withResolvers<object>();
    let call: CallEnd | undefined;
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      reject(Object.assign(new Error('deadline exceeded'), { code: status.DEADLINE_EXCEEDED }));
      call?.cancel();
    }, deadline - Date.now());
    this.ready().then(() => {
      if (!isLate) call = this.bidiStream(method, request).on('data', resolve).on('error', reject);
    }, reject);
    return promise.finally(() => clearTimeout(timer));
  }
}
