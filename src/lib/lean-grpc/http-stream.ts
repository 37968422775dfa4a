/** A plain HTTP request on an HTTP/2 connection of the gRPC server. */

import type { WithOptional } from '../with-defaults.ts';
import type { PeerIdentity, RequestHead } from './call.ts';
import { BodyTooLarge, type HttpExchange } from './http-exchange.ts';
import { maxHttpBodyBytes, streamHighWaterBytes } from './limits.ts';
import { completeHttpTransport } from './released-transport.ts';
import { keepPart, ServerStream } from './server-stream.ts';

/** The operations that an HttpStream needs from its connection. */
export interface HttpTransport {
  readonly peer: PeerIdentity;
  sendHead(stream: HttpStream, status: number, contentType: string): void;
  sendBytes(stream: HttpStream, bytes: Uint8Array): void;
  finish(stream: HttpStream): void;
  credit(stream: HttpStream, bytes: number): void;
  /** Charges bytes of incomplete bodies to the limit shared by all connections. Returns false if it is exceeded. */
  account(bytes: number): boolean;
}

export class HttpStream extends ServerStream implements HttpExchange {
  readonly isGrpc = false;
  readonly method: string;
  readonly path: string;
  readonly refusal: string | undefined;
  onDrain: (() => void) | undefined;
  onCancel: (() => void) | undefined;
  readonly #transport: HttpTransport;
  readonly #parts: Buffer[] = [];
  #bytes = 0;
  #isTooLarge = false;
  readonly #body = Promise.withResolvers<Buffer>();

  constructor(
    transport: WithOptional<HttpTransport, 'account'>,
    id: number,
    { method, path }: RequestHead,
    refusal: string | undefined,
  ) {
    super(id);
    this.#transport = completeHttpTransport(transport);
    this.method = method;
    this.path = path;
    this.refusal = refusal;
    // Avoid an unhandled rejection if the handler never reads the body.
    this.#body.promise.catch(() => undefined);
  }

  get peer(): PeerIdentity {
    return this.#transport.peer;
  }

  body(): Promise<Buffer> {
    return this.#body.promise;
  }

  begin(status: number, contentType: string): void {
    if (!this.ended) this.#transport.sendHead(this, status, contentType);
  }

  write(bytes: Uint8Array): boolean {
    if (this.ended || this.ending) return false;
    if (bytes.length > 0) this.#transport.sendBytes(this, bytes);
    return this.queuedBytes < streamHighWaterBytes;
  }

  end(): void {
    if (!this.ended && !this.ending) this.#transport.finish(this);
  }

  receive(bytes: Buffer, windowBytes: number): void {
    if (this.#isTooLarge) return;
    this.#bytes += bytes.length;
    this.#isTooLarge = !this.#transport.account(bytes.length) || this.#bytes > maxHttpBodyBytes;
    if (this.#isTooLarge) {
      this.#release();
      this.#body.reject(new BodyTooLarge());
    } else {
      keepPart(this.#parts, bytes);
      this.#transport.credit(this, windowBytes);
    }
  }

  halfClosed(): void {
    this.remoteEnded = true;
    this.#body.resolve(Buffer.concat(this.#parts));
    this.#release();
  }

  #release(): void {
    this.#transport.account(-this.#bytes);
    this.#bytes = 0;
    this.#parts.length = 0;
  }

  drained(): void {
    this.onDrain?.();
  }

  close(cancelled: boolean): void {
    this.ended = true;
    this.#release();
    this.#body.reject(new Error('the stream was closed before the whole request body arrived'));
    if (cancelled) this.onCancel?.();
  }
}
