/**
 * etcd's JSON gateway. Each method is a POST whose body is the request in protobuf's JSON mapping. The gRPC handlers
 * serve it, and each streamed message becomes one line, `{"result": …}`.
 */
import { type DescMethod, fromBinary, fromJson, type JsonValue, toBinary, toJson } from '@bufbuild/protobuf';
import {
  BodyTooLarge,
  Call,
  type CallTransport,
  type GrpcStatus,
  grpcStatus,
  type HttpExchange,
  type Message,
  type Method,
  respond,
} from '../../../lib/lean-grpc/index.ts';
import { defaultLimits } from '../../../lib/lean-grpc/limits.ts';
import { gatewayRoutes } from './gateway-routes.ts';

const json = 'application/json';
/**
 * The size limit for one response message in its protobuf encoding, because its JSON is built as one string and strings
 * have a maximum length.
 */
const maxAnswerBytes = 64 * 1024 * 1024;
const prefixBytes = 5;

const httpStatus: Readonly<Partial<Record<GrpcStatus, number>>> = {
  [grpcStatus.cancelled]: 499,
  [grpcStatus.invalidArgument]: 400,
  [grpcStatus.deadlineExceeded]: 504,
  [grpcStatus.notFound]: 404,
  [grpcStatus.alreadyExists]: 409,
  [grpcStatus.permissionDenied]: 403,
  [grpcStatus.resourceExhausted]: 429,
  [grpcStatus.failedPrecondition]: 400,
  [grpcStatus.aborted]: 409,
  [grpcStatus.outOfRange]: 400,
  [grpcStatus.unimplemented]: 501,
  [grpcStatus.unavailable]: 503,
  [grpcStatus.unauthenticated]: 401,
};

export interface GatewayOptions {
  /** The gRPC methods, by path. */
  readonly methods: ReadonlyMap<string, Method>;
  readonly onFailure: (path: string, error: unknown) => void;
}

export async function handleGateway(options: GatewayOptions, exchange: HttpExchange, path: string): Promise<void> {
  const described = gatewayRoutes.get(path);
  const grpcPath = described && `/${described.parent.typeName}/${described.name}`;
  const method = grpcPath && options.methods.get(grpcPath);
  if (!method) return refuse(exchange, grpcStatus.notFound, 'Not Found');
  if (exchange.method !== 'POST') return refuse(exchange, grpcStatus.unimplemented, 'Method Not Allowed');
  let request: Uint8Array;
  try {
    const text = (await exchange.body()).toString();
    const { input } = described;
    const parsed = JSON.parse(text.trim() || '{}', exactNumber) as JsonValue;
    request = toBinary(input, fromJson(input, parsed, { ignoreUnknownFields: true }));
  } catch (error) {
    if (error instanceof BodyTooLarge) return refuse(exchange, grpcStatus.resourceExhausted, error.message);
    return refuse(exchange, grpcStatus.invalidArgument, (error as Error).message);
  }
  if (exchange.ended) return;
  new GatewayCall(options, exchange, described, grpcPath, method).run(request);
}

/**
 * Keeps integers beyond 2^53, such as lease IDs, as strings to avoid rounding. Protobuf's JSON mapping accepts both
 * forms.
 */
function exactNumber(_name: string, value: unknown, context?: { readonly source?: string }): unknown {
  return typeof value === 'number' && Number.isInteger(value) && !Number.isSafeInteger(value)
    ? (context?.source ?? value)
    : value;
}

function refuse(exchange: HttpExchange, status: GrpcStatus, message: string): void {
  respond(exchange, httpStatus[status] ?? 500, json, JSON.stringify(errorOf(status, message)));
}

/** Puts the message in both `error` and `message`. etcd up to 3.5 uses `error`, and clients read either field. */
function errorOf(code: GrpcStatus, message: string): object {
  return { error: message, code, message, details: [] };
}

class GatewayCall implements CallTransport {
  readonly limits = defaultLimits;
  readonly #options: GatewayOptions;
  readonly #exchange: HttpExchange;
  readonly #described: DescMethod;
  readonly #call: Call;
  readonly #streams: boolean;
  #begun = false;

  constructor(
    options: GatewayOptions,
    exchange: HttpExchange,
    described: DescMethod,
    grpcPath: string,
    method: Method,
  ) {
    this.#options = options;
    this.#exchange = exchange;
    this.#described = described;
    this.#streams = described.methodKind !== 'unary';
    const head = { method: 'POST', path: grpcPath, timeoutMs: undefined, isGrpc: true, headers: [] };
    this.#call = new Call(this, 1, head, method);
    exchange.onCancel = () => this.#call.close(true);
    exchange.onDrain = () => this.#call.drained();
  }

  get peer() {
    return this.#exchange.peer;
  }

  run(request: Uint8Array): void {
    const framed = Buffer.alloc(prefixBytes + request.length);
    framed.writeUInt32BE(request.length, 1);
    framed.set(request, prefixBytes);
    this.#call.open();
    this.#call.receive(framed, 0);
    this.#call.halfClosed();
  }

  reply(call: Call, message: Message): void {
    this.send(call, message);
    this.finish(call);
  }

  send(call: Call, message: Message): boolean {
    if (message.length > maxAnswerBytes) {
      call.fail(
        grpcStatus.resourceExhausted,
        `the response is too large for the JSON gateway (${message.length} bytes); use gRPC`,
      );
      return false;
    }
    const { output } = this.#described;
    const value = toJson(output, fromBinary(output, whole(message)), { useProtoFieldName: true });
    return this.#write(this.#streams ? `${JSON.stringify({ result: value })}\n` : JSON.stringify(value));
  }

  #write(text: string): boolean {
    if (!this.#begun) this.#exchange.begin(200, json);
    this.#begun = true;
    return this.#exchange.write(Buffer.from(text));
  }

  finish(call: Call): void {
    if (!this.#begun) this.#exchange.begin(200, json);
    this.#exchange.end();
    call.close(false);
  }

  finishWithError(call: Call, status: GrpcStatus, encoded: string): void {
    const message = decodeURIComponent(encoded);
    if (this.#begun) {
      const told = { ...errorOf(status, message), grpc_code: status, http_code: httpStatus[status] ?? 500 };
      this.#write(`${JSON.stringify({ error: told })}\n`);
      this.#exchange.end();
    } else refuse(this.#exchange, status, message);
    call.close(false);
  }

  resetStream(call: Call): void {
    this.finishWithError(call, grpcStatus.internal, 'the call was aborted');
  }

  mayStart(): boolean {
    return true;
  }

  credit(): void {}

  account(): boolean {
    return true;
  }

  failed(call: Call, error: unknown): void {
    this.#options.onFailure(call.head.path, error);
  }
}

function whole(message: Message): Uint8Array {
  if (message instanceof Uint8Array) return Uint8Array.from(message);
  const all = new Uint8Array(message.length);
  let at = 0;
  for (const piece of { [Symbol.iterator]: () => message.read() }) {
    all.set(piece, at);
    at += piece.length;
  }
  return all;
}
