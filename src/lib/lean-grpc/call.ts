/**
 * One gRPC call on an HTTP/2 stream. {@link Call} has methods for handlers, and a second set that only the connection
 * calls.
 */
import { gunzipSync } from 'node:zlib';
import { errorCode, messagePrefixBytes } from './frames.ts';
import type { Header } from './hpack.ts';
import { type LeanLimits, streamHighWaterBytes } from './limits.ts';
import type { Message } from './pieces.ts';
import {
  completeCallTransport,
  completeHead,
  type ReleasedCallTransport,
  type ReleasedHead,
} from './released-transport.ts';
import { keepPart, ServerStream } from './server-stream.ts';
import { GrpcError, type GrpcStatus, grpcStatus, percentEncode } from './status.ts';

/** The identity in the peer's certificate. */
export interface PeerIdentity {
  readonly commonName: string;
  readonly organizations: readonly string[];
  /** The peer's IP address. */
  readonly address?: string | undefined;
}

export interface RequestHead {
  readonly method: string;
  readonly path: string;
  readonly timeoutMs: number | undefined;
  /** False for a plain HTTP request. */
  readonly isGrpc: boolean;
  readonly headers: readonly Header[];
}

export type UnaryHandler = (request: Uint8Array, call: Call) => void | Promise<void>;
/** Must set `call.onMessage` and the other callbacks before it returns. */
export type StreamHandler = (call: Call) => void | Promise<void>;

export type Method =
  | { readonly kind: 'unary'; readonly handle: UnaryHandler }
  /** One request, many responses. */
  | { readonly kind: 'server-stream'; readonly handle: UnaryHandler }
  | { readonly kind: 'stream'; readonly handle: StreamHandler };

/** The operations that a call needs from its connection. */
export interface CallTransport {
  readonly peer: PeerIdentity;
  readonly limits: LeanLimits;
  reply(call: Call, message: Message): void;
  /**
   * Sends or queues a message. Returns false if the queue has reached its high-water mark, or if the message is too
   * large, which fails the call.
   */
  send(call: Call, message: Message): boolean;
  /** Returns false if queued responses use too much memory; the connection then calls {@link Call.start} later. */
  mayStart(call: Call): boolean;
  finish(call: Call): void;
  finishWithError(call: Call, status: GrpcStatus, message: string): void;
  resetStream(call: Call, code: number): void;
  /** Returns `bytes` of flow-control window to the client, after the handler has consumed them. */
  credit(call: Call, bytes: number): void;
  /** Charges bytes of incomplete messages to the limit shared by all connections. Returns false if it is exceeded. */
  account(bytes: number): boolean;
  failed(call: Call, error: unknown): void;
}

export class Call extends ServerStream {
  readonly isGrpc = true;
  readonly head: RequestHead & ReleasedHead;
  readonly #transport: CallTransport;
  readonly #method: Method;

  /** Called for each message from the client. Only for streaming requests. */
  onMessage: ((message: Uint8Array) => void) | undefined;
  /** Called when the client has finished sending. */
  onHalfClose: (() => void) | undefined;
  /** Called when the call is cancelled, times out or loses its connection. */
  onCancel: (() => void) | undefined;
  /** Called when sending can resume after `send` returned false. */
  onDrain: (() => void) | undefined;

  #partial: Buffer[] | undefined;
  #partialBytes = 0;
  #neededBytes = 0;
  #request: Uint8Array | undefined;
  #paused = false;
  #notifiedHalfClosed = false;
  #inbox: Uint8Array[] = [];
  #uncredited = 0;
  #received = 0;
  #timer: NodeJS.Timeout | undefined;
  #abort: AbortController | undefined;
  #onClosed: (() => void) | undefined;

  constructor(
    transport: CallTransport | ReleasedCallTransport,
    id: number,
    head: RequestHead | ReleasedHead,
    method: Method,
  ) {
    super(id);
    this.#transport = completeCallTransport(transport);
    this.head = completeHead(head);
    this.#method = method;
    if (head.timeoutMs !== undefined) this.#startTimer(head.timeoutMs);
  }

  get peer(): PeerIdentity {
    return this.#transport.peer;
  }

  /** Returns the first value of a request header. */
  header(name: string): string | undefined {
    return this.head.headers.find((header) => header[0] === name)?.[1];
  }

  /**
   * Aborts when the call is cancelled, times out or loses its connection. It also aborts if this getter is read after
   * the call has ended in any way.
   */
  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    if (this.ended && !this.#abort.signal.aborted) this.#abort.abort();
    return this.#abort.signal;
  }

  /** Adds a listener for the end of the call, however it ends. */
  onClosed(listener: () => void): void {
    const earlier = this.#onClosed;
    if (this.ended) listener();
    else if (!earlier) this.#onClosed = listener;
    else
      this.#onClosed = () => {
        earlier();
        listener();
      };
  }

  /** Sends the response of a unary call. */
  reply(message: Message): void {
    if (this.ended || this.ending) return;
    this.#transport.reply(this, message);
  }

  /**
   * Sends one response of a stream. Returns false if the call has ended or is ending, or if the sender should wait for
   * {@link onDrain}.
   */
  send(message: Message): boolean {
    if (this.ended || this.ending) return false;
    return this.#transport.send(this, message);
  }

  end(): void {
    if (this.ended || this.ending) return;
    this.#transport.finish(this);
  }

  fail(status: GrpcStatus, message: string): void {
    if (this.ended || this.ending) return;
    this.#transport.finishWithError(this, status, percentEncode(message));
  }

  /**
   * Fails the call with the status of a {@link GrpcError}. Any other error is a bug, and is logged and reported as
   * INTERNAL.
   */
  failWith(error: unknown): void {
    if (error instanceof GrpcError) this.fail(error.status, error.message);
    else {
      this.#transport.failed(this, error);
      this.fail(grpcStatus.internal, "internal error; see the server's log for details");
    }
  }

  /** Stops delivering messages until {@link resume}. Flow control then stops the client. */
  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#deliverAll();
  }

  #deliverAll(): void {
    while (!this.#isHeldBack && !this.ended && this.#inbox.length > 0) this.#deliver(this.#inbox.shift()!);
    this.#credit();
    if (this.remoteEnded) this.#notifyHalfClosed();
  }

  /** Whether delivery is paused, by the handler or because the client is not reading its responses. */
  get #isHeldBack(): boolean {
    return this.#paused || this.queuedBytes >= streamHighWaterBytes;
  }

  // --- Called by the connection ---

  open(): void {
    if (this.head.wrong) this.fail(this.head.wrong.status, this.head.wrong.message);
    else if (this.#method.kind === 'stream') this.#run(() => (this.#method.handle as StreamHandler)(this));
  }

  receive(bytes: Buffer, windowBytes: number): void {
    if (this.ended) return;
    this.#received += windowBytes;
    if (this.#received > this.#transport.limits.streamWindowBytes) {
      this.#transport.resetStream(this, errorCode.flowControl);
      return;
    }
    if (this.#partial === undefined && bytes.length >= messagePrefixBytes) {
      const length = messageLength(bytes);
      if (bytes[0] === 0 && bytes.length === messagePrefixBytes + length) {
        this.#message(bytes.subarray(messagePrefixBytes), windowBytes);
        return;
      }
    }
    this.#assemble(bytes, windowBytes);
  }

  halfClosed(): void {
    if (this.ended || this.remoteEnded) return;
    this.remoteEnded = true;
    if (this.ending) return;
    if (this.#partial) this.fail(grpcStatus.internal, 'the request ended in the middle of a message');
    else if (this.#method.kind === 'stream') this.#notifyHalfClosed();
    else if (this.#transport.mayStart(this)) this.start();
  }

  drained(): void {
    if (this.#inbox.length > 0 || this.remoteEnded) this.#deliverAll();
    this.onDrain?.();
  }

  close(cancelled: boolean): void {
    if (this.ended) return;
    this.ended = true;
    clearTimeout(this.#timer);
    this.#transport.account(-this.#partialBytes);
    this.#partialBytes = 0;
    this.#partial = undefined;
    this.#request = undefined;
    this.#inbox = [];
    this.#onClosed?.();
    if (!cancelled) return;
    this.onCancel?.();
    this.#abort?.abort();
  }

  /** Calls `onHalfClose` once, after the last message was delivered. */
  #notifyHalfClosed(): void {
    if (this.#isHeldBack || this.ended || this.#notifiedHalfClosed || this.#inbox.length > 0) return;
    this.#notifiedHalfClosed = true;
    this.onHalfClose?.();
  }

  /** Runs the handler of a single-request call, once its request is complete. */
  start(): void {
    const request = this.#request;
    this.#request = undefined;
    if (request === undefined)
      this.fail(grpcStatus.internal, 'the client ended the call without sending a request message');
    else this.#run(() => (this.#method.handle as UnaryHandler)(request, this));
  }

  #run(handle: () => void | Promise<void>): void {
    try {
      handle()?.catch((error: unknown) => this.failWith(error));
    } catch (error) {
      this.failWith(error);
    }
  }

  #startTimer(timeoutMs: number): void {
    // A timeout beyond the range of a timer is treated as no timeout.
    if (timeoutMs > 2 ** 31 - 1) return;
    this.#timer = setTimeout(() => {
      this.fail(grpcStatus.deadlineExceeded, 'context deadline exceeded');
      this.onCancel?.();
      this.#abort?.abort();
    }, timeoutMs);
  }

  /** Reassembles messages that do not map to exactly one frame. */
  #assemble(bytes: Buffer, windowBytes: number): void {
    // A message may be larger than the flow-control window, so window is returned for partial messages too, as long as
    // the handler keeps consuming complete ones.
    this.#uncredited += windowBytes;
    this.#partial ??= [];
    keepPart(this.#partial, bytes);
    this.#partialBytes += bytes.length;
    if (!this.#transport.account(bytes.length)) {
      this.fail(grpcStatus.resourceExhausted, 'too much request data is in flight; try again later');
      return;
    }
    if (this.#partialBytes < Math.max(this.#neededBytes, messagePrefixBytes)) {
      this.#credit();
      return;
    }
    let joined = this.#partial.length === 1 ? this.#partial[0]! : Buffer.concat(this.#partial);
    while (joined.length >= messagePrefixBytes && !this.ended && !this.ending) {
      const length = messageLength(joined);
      const { maxMessageBytes } = this.#transport.limits;
      if (length > maxMessageBytes) {
        this.fail(
          grpcStatus.resourceExhausted,
          `grpc: received message larger than max (${length} vs. ${maxMessageBytes})`,
        );
        return;
      }
      this.#neededBytes = messagePrefixBytes + length;
      if (joined.length < this.#neededBytes) break;
      const sent = joined.subarray(messagePrefixBytes, this.#neededBytes);
      const message = joined[0] === 0 ? sent : this.#decompressed(sent);
      if (!message) return;
      this.#release(this.#neededBytes);
      joined = joined.subarray(this.#neededBytes);
      this.#neededBytes = 0;
      this.#message(message, 0);
    }
    if (this.ended) return;
    this.#partial = joined.length > 0 ? [joined] : undefined;
    this.#credit();
  }

  /** Returns the decompressed message. If that is not possible, fails the call and returns undefined. */
  #decompressed(message: Buffer): Buffer | undefined {
    const encoding = this.header('grpc-encoding') ?? 'identity';
    if (encoding !== 'gzip') {
      this.fail(grpcStatus.unimplemented, `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`);
      return undefined;
    }
    const { maxMessageBytes } = this.#transport.limits;
    try {
      return gunzipSync(message, { maxOutputLength: maxMessageBytes });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE')
        this.fail(
          grpcStatus.resourceExhausted,
          `grpc: received message after decompression larger than max ${maxMessageBytes}`,
        );
      else
        this.fail(grpcStatus.internal, `grpc: failed to decompress the received message: ${(error as Error).message}`);
      return undefined;
    }
  }

  #release(bytes: number): void {
    this.#partialBytes -= bytes;
    this.#transport.account(-bytes);
  }

  #message(message: Uint8Array, windowBytes: number): void {
    if (this.ending) return;
    if (this.#method.kind !== 'stream') {
      if (this.#request !== undefined)
        this.fail(grpcStatus.internal, 'received a second request message, but the method takes only one');
      else this.#request = message;
      return;
    }
    this.#uncredited += windowBytes;
    if (this.#isHeldBack || this.#inbox.length > 0) this.#inbox.push(message);
    else this.#deliver(message);
  }

  #deliver(message: Uint8Array): void {
    try {
      this.onMessage?.(message);
    } catch (error) {
      this.failWith(error);
      return;
    }
    this.#credit();
  }

  #credit(): void {
    if (this.#method.kind !== 'stream' || this.#isHeldBack || this.#inbox.length > 0 || this.ended) return;
    if (this.#uncredited < this.#transport.limits.streamWindowBytes / 4) return;
    this.#transport.credit(this, this.#uncredited);
    this.#received -= this.#uncredited;
    this.#uncredited = 0;
  }
}

function messageLength(bytes: Buffer): number {
  return bytes[1]! * 2 ** 24 + ((bytes[2]! << 16) | (bytes[3]! << 8) | bytes[4]!);
}
