/**
 * The in-process REST request and response for a gRPC call, also used to pre-render the dashboard. The API server
 * handles them like those of a REST client, so authorization, fairness, auditing and metrics are the same. They are not
 * Node.js streams, whose overhead would be a large part of the request's cost.
 */
import { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders, OutgoingHttpHeader } from 'node:http';
import type { Http2ServerRequest } from 'node:http2';
import { Writable } from 'node:stream';
import { ApiError } from '../../api/status.ts';
import type { OwnWatch } from '../http/encode.ts';

export interface RestRequestOptions {
  readonly method: string;
  /** The path and query. */
  readonly url: string;
  readonly accept: string;
  readonly body?: Uint8Array | undefined;
  readonly contentType?: string | undefined;
}

const nothing = Buffer.alloc(0);

/** Headers that describe the original request's transport, body or accepted formats. They are not copied. */
const notPassedOn = /^(:|te$|accept|content-|grpc-)/;

export class RestRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders = {};
  readonly rawHeaders: string[];
  readonly socket: Http2ServerRequest['socket'];
  /** Identifies the caller's connection. */
  readonly stream: Http2ServerRequest['stream'];
  readonly httpVersionMajor = 2;
  readonly httpVersion = '2.0';
  readonly #body: Uint8Array | undefined;

  constructor(call: Http2ServerRequest, { method, url, accept, body, contentType }: RestRequestOptions) {
    this.method = method;
    this.url = url;
    for (const name in call.headers) if (!notPassedOn.test(name)) this.headers[name] = call.headers[name];
    this.headers.accept = accept;
    if (contentType) this.headers['content-type'] = contentType;
    this.rawHeaders = call.rawHeaders;
    this.socket = call.socket;
    this.stream = call.stream;
    this.#body = body;
  }

  /** Yields the body, as a stream would. */
  *[Symbol.iterator](): Generator<Uint8Array> {
    if (this.#body) yield this.#body;
  }

  /** Does nothing, because there is no unread data to drain. */
  resume(): this {
    return this;
  }
}

export interface AnswerReader {
  /** A custom encoding for watch events. If absent, events use REST's protobuf encoding. */
  readonly watch?: OwnWatch;
  /** Called when a streaming response has started, possibly before any data. */
  begun?(): void;
  /** Receives the body of a successful response. The next chunk follows once the returned promise resolves. */
  chunk(bytes: Buffer): void | Promise<void>;
}

/**
 * The subset of an HTTP response that the API server uses. `close` is its last event. A writer must wait for `drain` if
 * `write` returns false.
 */
export class RestAnswer extends EventEmitter {
  statusCode = 200;
  headersSent = false;
  writableEnded = false;
  destroyed = false;
  /**
   * The reader's watch encoding, wrapped so that an exception, such as the one for an ERROR event, ends the response.
   */
  readonly ownWatch: OwnWatch | undefined;
  /** The reader's error, or the reason why the response was interrupted. */
  error: unknown;
  readonly #headers = new Map<string, OutgoingHttpHeader>();
  readonly #reader: AnswerReader;
  readonly #failure: Buffer[] = [];
  #taking = false;

  constructor(reader: AnswerReader) {
    super();
    this.#reader = reader;
    const { watch } = reader;
    if (watch) this.ownWatch = { ...watch, encode: (...told) => this.#encoded(() => watch.encode(...told)) };
  }

  #encoded(encode: () => Buffer): Buffer {
    try {
      return encode();
    } catch (error) {
      this.destroy(error);
      return nothing;
    }
  }

  get isFailure(): boolean {
    return this.statusCode >= 400;
  }

  /** The buffered body of a failed response, usually a Status. */
  get failure(): Buffer {
    return Buffer.concat(this.#failure);
  }

  setHeader(name: string, value: OutgoingHttpHeader): this {
    this.#headers.set(name.toLowerCase(), value);
    return this;
  }

  getHeader(name: string): OutgoingHttpHeader | undefined {
    return this.#headers.get(name.toLowerCase());
  }

  writeHead(status: number, headers: Readonly<Record<string, OutgoingHttpHeader>> = {}): this {
    this.statusCode = status;
    this.headersSent = true;
    for (const name in headers) this.setHeader(name, headers[name]!);
    return this;
  }

  flushHeaders(): void {
    this.headersSent = true;
    if (!this.isFailure) this.#reader.begun?.();
  }

  write(chunk: Buffer): boolean {
    if (this.destroyed) return false;
    this.headersSent = true;
    if (this.isFailure) {
      this.#failure.push(chunk);
      return true;
    }
    let taken: void | Promise<void>;
    try {
      taken = this.#reader.chunk(chunk);
    } catch (error) {
      this.destroy(error);
      return false;
    }
    if (!taken) return true;
    this.#taking = true;
    taken.then(
      () => {
        this.#taking = false;
        if (this.writableEnded) this.#close();
        else this.emit('drain');
      },
      (error: unknown) => this.destroy(error),
    );
    return false;
  }

  end(chunk?: Buffer): this {
    if (this.writableEnded || this.destroyed) return this;
    if (chunk) this.write(chunk);
    this.writableEnded = true;
    if (!this.#taking) this.#close();
    return this;
  }

  destroy(error?: unknown): this {
    if (this.destroyed) return this;
    this.error = error ?? new ApiError('ServiceUnavailable', 'the response was interrupted');
    this.#close();
    return this;
  }

  #close(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.emit('close');
  }

  /** Resolves once the response has closed. Rejects if it was interrupted or the reader failed. */
  async whole(): Promise<void> {
    if (!this.destroyed) await new Promise((resolve) => this.once('close', resolve));
    if (this.error) throw this.error;
  }
}

/** Wraps a RestAnswer for code that needs a real Node.js stream. The status and headers are shared. */
export class StreamedAnswer extends Writable {
  readonly #answer: RestAnswer;

  constructor(answer: RestAnswer) {
    super();
    this.#answer = answer;
    this.once('close', () => (this.writableFinished ? answer.end() : answer.destroy(this.errored)));
    answer.once('close', () => this.destroy());
  }

  get statusCode(): number {
    return this.#answer.statusCode;
  }

  get headersSent(): boolean {
    return this.#answer.headersSent;
  }

  setHeader(name: string, value: OutgoingHttpHeader): this {
    this.#answer.setHeader(name, value);
    return this;
  }

  getHeader(name: string): OutgoingHttpHeader | undefined {
    return this.#answer.getHeader(name);
  }

  writeHead(status: number, headers?: Readonly<Record<string, OutgoingHttpHeader>>): this {
    this.#answer.writeHead(status, headers);
    return this;
  }

  flushHeaders(): void {
    this.#answer.flushHeaders();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    if (this.#answer.write(chunk)) done();
    else this.#answer.once('drain', () => done());
  }
}
