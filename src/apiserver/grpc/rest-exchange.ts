/**
 * A request to the REST API that stands for a call, and its answer. To the API server they look like those of a client, so that rights, fairness,
 * audit log and metrics are the same; but they are no streams of Node.js, which would cost more than much of the request.
 */
import { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders, OutgoingHttpHeader } from 'node:http';
import type { Http2ServerRequest } from 'node:http2';
import { Writable } from 'node:stream';
import { ApiError } from '../../api/status.ts';
import type { OwnWatch } from '../http/encode.ts';

export interface RestRequestOptions {
  readonly method: string;
  /** With the query. */
  readonly url: string;
  readonly accept: string;
  readonly body?: Uint8Array | undefined;
  readonly contentType?: string | undefined;
}

const nothing = Buffer.alloc(0);

/** Of the call, they are about its own form. */
const notPassedOn = /^(:|te$|accept|content-|grpc-)/;

export class RestRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders = {};
  readonly rawHeaders: string[];
  readonly socket: Http2ServerRequest['socket'];
  /** Tells whose connection it is. */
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

  /** Its body, as a stream gives it. */
  *[Symbol.iterator](): Generator<Uint8Array> {
    if (this.#body) yield this.#body;
  }

  /** Nothing is left behind in a connection. */
  resume(): this {
    return this;
  }
}

export interface AnswerReader {
  /** Absent: events come as REST has them in protobuf. */
  readonly watch?: OwnWatch;
  /** The answer is a stream that stands, though nothing may have come yet. */
  begun?(): void;
  /** Of an answer that is no failure. Called for the next chunk once this one is taken. */
  chunk(bytes: Buffer): void | Promise<void>;
}

/** As far as the API server uses a response. `close` is its last event; whoever writes waits for `drain` when `write` says so. */
export class RestAnswer extends EventEmitter {
  statusCode = 200;
  headersSent = false;
  writableEnded = false;
  destroyed = false;
  /** That of the reader, but that an event which tells a failure ends the answer. */
  readonly ownWatch: OwnWatch | undefined;
  /** What the reader failed with, or that the answer broke off. */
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

  /** What is no success is kept whole: it is a Status. */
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

  /** Resolves after `close`. */
  async whole(): Promise<void> {
    if (!this.destroyed) await new Promise((resolve) => this.once('close', resolve));
    if (this.error) throw this.error;
  }
}

/** For whom it has to be a stream of Node.js. It has the same head. */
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
