/** The parts of grpc-js calls that the product uses, over a simulated connection. Messages are not serialized. */
import { EventEmitter } from 'node:events';
import { create, type DescMessage, type DescMethod } from '@bufbuild/protobuf';
import { Metadata, status } from '@grpc/grpc-js';
import { identities } from '../../../src/apiserver/types.ts';
import type { Connection } from './connection.ts';
import type { Host } from './host.ts';

type Handler = (call: object, respond: (error: object | null, response?: object) => void) => void;

/** Replaces `grpc.Server`. Only `addService` is supported. */
export class GrpcServer {
  readonly #handlers = new Map<string, Handler>();

  addService(definition: Record<string, { path: string }>, handlers: Record<string, Handler>): void {
    for (const [name, { path }] of Object.entries(definition)) this.#handlers.set(path, handlers[name]!.bind(handlers));
  }

  handle(method: DescMethod, call: CallEnd): void {
    const respond = (error: object | null, response?: object) => {
      if (error) return void call.emit('error', error);
      call.write(response!);
      call.end();
    };
    const handler = this.#handlers.get(`/${method.parent.typeName}/${method.name}`);
    if (handler) handler(call, respond);
    else respond({ code: status.UNAVAILABLE, details: 'the master is starting' });
  }
}

/** The client's or the server's end of a gRPC call. */
export class CallEnd extends EventEmitter {
  peer!: CallEnd;
  request: object | undefined;
  writableEnded = false;
  readonly #connection: Connection;
  readonly #host: Host;
  readonly #sentType: DescMessage;
  readonly #inbox: object[] = [];
  readonly #stopListening: () => void;
  #isPaused = false;

  constructor(connection: Connection, host: Host, sentType: DescMessage) {
    super();
    this.#connection = connection;
    this.#host = host;
    this.#sentType = sentType;
    this.#stopListening = connection.onReset(host, () => this.abort(status.UNAVAILABLE, 'connection reset'));
    if (this.#isServer) this.on('error', (error: object) => this.#finish('error', Object.assign(new Error(), error)));
  }

  get #isServer(): boolean {
    return this.#host === this.#connection.server;
  }

  get metadata(): Metadata {
    return new Metadata();
  }

  getPeer(): string {
    return `${this.#connection.client.address}:40000`;
  }

  getPath(): string {
    return '';
  }

  getAuthContext(): object {
    const { client } = this.#connection;
    const subject = client.world.masters.some((master) => master === client)
      ? { CN: client.name, O: identities.peersOrganization }
      : { CN: identities.nodeUserPrefix + client.name, O: identities.nodesGroup };
    return { sslPeerCertificate: { subject } };
  }

  write(message: object): boolean {
    const sent = create(this.#sentType, message as never);
    if (!this.writableEnded) this.#connection.send(this.#host, () => this.peer.#receive(sent));
    return true;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    setImmediate(() => this.#flow());
  }

  end(): void {
    this.#finish('end');
  }

  cancel(): void {
    this.#connection.send(this.#host, () => this.peer.abort(status.CANCELLED, 'cancelled'));
    setImmediate(() => this.abort(status.CANCELLED, 'cancelled'));
  }

  /** Ends the call at this end only. */
  abort(code: status, details: string): void {
    if (this.#close()) this.emit(this.#isServer ? 'cancelled' : 'error', Object.assign(new Error(details), { code }));
  }

  #finish(event: 'end' | 'error', error?: Error): void {
    if (this.#close()) this.#connection.send(this.#host, () => this.peer.#close() && this.peer.emit(event, error));
  }

  /** Marks this end as closed. Returns false if it was already closed. */
  #close(): boolean {
    if (this.writableEnded) return false;
    this.writableEnded = true;
    this.#stopListening();
    return true;
  }

  #receive(message: object): void {
    this.#inbox.push(message);
    this.#flow();
  }

  #flow(): void {
    while (!this.#isPaused && !this.writableEnded && this.#inbox.length > 0) this.emit('data', this.#inbox.shift());
  }
}
