/** One incoming gRPC call. It writes response messages with backpressure, and then the final status. */
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import type { Readable } from 'node:stream';
import { grpcCodes, statusMetadataKey } from '../../api/grpc-codes.ts';
import { ApiError } from '../../api/status.ts';
import { grpcStatus, parseTimeoutMs, percentEncode } from '../../lib/lean-grpc/status.ts';
import { acceptedEncodings, decompressed } from './compression.ts';
import { frameOf } from './frames.ts';
import type { WriteHeaders } from './rest-form.ts';

export const contentType = 'application/grpc';
/**
 * The abort reason that all calls share. Creating an error with a stack trace for each call would dominate the cost of
 * ending the call.
 */
const over = new DOMException('the call is over', 'AbortError');
const succeeded = { 'grpc-status': String(grpcStatus.ok) };
const longestTimeoutMs = 2 ** 31 - 1;

export class Call {
  readonly request: Http2ServerRequest;
  /** The frames of the request, uncompressed. */
  readonly body: Readable;
  readonly #response: Http2ServerResponse;

  constructor(request: Http2ServerRequest, response: Http2ServerResponse) {
    this.request = request;
    this.#response = response;
    this.body = request;
    const encoding = String(request.headers['grpc-encoding'] ?? 'identity');
    if (encoding !== 'identity') {
      response.setHeader('grpc-accept-encoding', acceptedEncodings);
      // The code that reads the body reports its errors. This handler ignores an error that occurs after reading has
      // finished.
      this.body = decompressed(request, encoding).on('error', () => undefined);
      response.once('close', () => this.body.destroy());
    }
    const timeoutMs = parseTimeoutMs(String(request.headers['grpc-timeout'] ?? ''));
    if (timeoutMs === undefined) return;
    const onTimeout = () => this.fail(new ApiError('Timeout', 'the deadline of the call was exceeded'));
    const timer = setTimeout(onTimeout, Math.min(timeoutMs, longestTimeoutMs));
    response.once('close', () => clearTimeout(timer));
  }

  get headers(): WriteHeaders {
    return this.request.headers as WriteHeaders;
  }

  /** Aborts when the call is over. */
  get signal(): AbortSignal {
    const gone = new AbortController();
    this.onOver(() => gone.abort(over));
    return gone.signal;
  }

  get isOver(): boolean {
    return this.#response.writableEnded || this.#response.stream.destroyed;
  }

  onOver(listener: () => void): void {
    this.#response.once('close', listener);
  }

  offOver(listener: () => void): void {
    this.#response.off('close', listener);
  }

  /** Adds a `warning` trailer with the warnings that REST would send as `Warning` headers. */
  warn(warnings: unknown): void {
    if (Array.isArray(warnings) && !this.isOver) this.#response.addTrailers({ warning: warnings.join(', ') });
  }

  /** Resolves when the client can accept more data, or has disconnected. */
  async write(message: Uint8Array): Promise<void> {
    await this.writeFrames(frameOf(message));
  }

  /**
   * Writes framed messages. Returns a promise only if the caller must wait for the client to accept more data. Does
   * nothing if the call is over.
   */
  writeFrames(frames: Buffer): Promise<void> | undefined {
    if (this.isOver || frames.length === 0) return undefined;
    this.begin();
    return this.#response.write(frames) ? undefined : this.#drained();
  }

  async #drained(): Promise<void> {
    await new Promise<void>((resolve) => {
      const done = () => {
        this.#response.off('drain', done);
        this.#response.off('close', done);
        resolve();
      };
      this.#response.once('drain', done);
      this.#response.once('close', done);
    });
  }

  /** Sends the single response message and ends the call. */
  reply(message: Uint8Array): void {
    this.#finish(succeeded, frameOf(message));
  }

  end(): void {
    this.#finish(succeeded);
  }

  fail(error: ApiError): void {
    this.#finish({
      'grpc-status': String(grpcCodes[error.reason]),
      'grpc-message': percentEncode(error.message),
      [statusMetadataKey]: Buffer.from(JSON.stringify(error.toStatus())).toString('base64'),
    });
  }

  /** Sends the response headers, which tell the client that the call has started. */
  begin(): void {
    if (!this.isOver && !this.#response.headersSent) this.#response.writeHead(200, { 'content-type': contentType });
  }

  #finish(status: Readonly<Record<string, string>>, frame?: Buffer): void {
    if (this.isOver) return;
    this.#response.addTrailers(status);
    if (!this.#response.headersSent) this.#response.writeHead(200, { 'content-type': contentType });
    if (frame) this.#response.end(frame);
    else this.#response.end();
  }
}
