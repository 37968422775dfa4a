/**
 * A GET over TLS for bodies of many GiB, which reads into a few reused buffers. The Node.js client allocates an object
 * for every 16 KiB, which costs more than decrypting and verifying the data.
 *
 * It supports only what agents send each other: HTTP/1.1, one request per connection, and a body with `Content-Length`.
 */
import type { OnReadOpts } from 'node:net';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';

const bufferBytes = 1024 * 1024;
/** Several buffers let one fill while another is being written. */
const bufferCount = 3;
const readBytes = 64 * 1024;
const maxHeadBytes = 16 * 1024;
/**
 * The transfer fails once this many periods of `silenceLimitMs`, in total, have expired while the reader kept it
 * paused.
 */
const maxWaits = 20;

export interface LeanRequest {
  readonly tls: { readonly ca: Buffer; readonly cert: Buffer; readonly key: Buffer };
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly connectLimitMs: number;
  /** The time limit for the response headers. */
  readonly answerLimitMs: number;
  /** The time limit between two chunks of the body. */
  readonly silenceLimitMs: number;
  readonly onConnected?: () => void;
  readonly signal: AbortSignal;
}

export interface LeanAnswer {
  readonly status: number;
  readonly contentLength: number;
  /** Chunks of up to 1 MiB, each valid until the next is requested. The caller must consume or close the generator. */
  readonly body: AsyncGenerator<Buffer>;
}

/** @throws Error if the server is unreachable or too slow, if its response is not supported, or if the signal aborts */
export async function leanGet(request: LeanRequest): Promise<LeanAnswer> {
  request.signal.throwIfAborted();
  const transfer = new Transfer(request);
  return transfer.answer;
}

class Transfer {
  readonly #head = Promise.withResolvers<LeanAnswer>();
  readonly #socket: TLSSocket;
  readonly #free = Array.from({ length: bufferCount }, () => Buffer.allocUnsafe(bufferBytes));
  readonly #full: Buffer<ArrayBuffer>[] = [];
  #current = this.#free.pop()!;
  #filled = 0;
  #headText = '';
  /** The body bytes still to be received; undefined until the headers have arrived. */
  #left: number | undefined;
  #isPaused = false;
  #failure: Error | undefined;
  #changed = Promise.withResolvers<void>();

  constructor({ tls, host, port, path, headers, signal, ...limits }: LeanRequest) {
    const memory = Buffer.allocUnsafe(readBytes);
    const onread: OnReadOpts = { buffer: memory, callback: (bytes) => this.#take(memory, bytes) };
    const options: ConnectionOptions & { readonly onread: OnReadOpts } = { ...tls, host, port, onread };
    this.#socket = connect(options);
    const socket = this.#socket;
    const fail = (error: Error) => this.#fail(error);
    const stop = () => socket.destroy(signal.reason as Error);
    signal.addEventListener('abort', stop, { once: true });
    let timer = setTimeout(fail, limits.connectLimitMs, new Error(`no connection within ${limits.connectLimitMs} ms`));
    const endTimer = () => clearTimeout(timer);
    socket.once('secureConnect', () => {
      endTimer();
      limits.onConnected?.();
      timer = setTimeout(fail, limits.answerLimitMs, new Error(`no answer within ${limits.answerLimitMs} ms`));
      const lines = Object.entries({ host: `${host}:${port}`, connection: 'close', ...headers });
      socket.write(`GET ${path} HTTP/1.1\r\n${lines.map(([name, value]) => `${name}: ${value}\r\n`).join('')}\r\n`);
    });
    this.#head.promise.then(
      () => {
        endTimer();
        let waits = 0;
        socket.setTimeout(limits.silenceLimitMs, () => {
          // If the socket is paused, the silence is caused by our own reader, whose disk may be slow, so wait up to
          // `maxWaits` times.
          if (this.#isPaused && ++waits < maxWaits) socket.setTimeout(limits.silenceLimitMs);
          else fail(new Error(`no data was received for ${limits.silenceLimitMs} ms`));
        });
      },
      () => endTimer(),
    );
    socket.on('error', fail);
    socket.once('close', () => {
      signal.removeEventListener('abort', stop);
      fail(new Error('the connection ended early'));
    });
  }

  get answer(): Promise<LeanAnswer> {
    return this.#head.promise;
  }

  /** Consumes received bytes. Returns false to pause the socket. */
  #take(buffer: Buffer, bytes: number): boolean {
    let at = 0;
    if (this.#left === undefined) {
      const rest = this.#takeHead(buffer.subarray(0, bytes));
      if (!rest) return true;
      at = bytes - rest.length;
    }
    const end = Math.min(bytes, at + this.#left!);
    this.#left! -= end - at;
    // This runs for every 16 KiB, so it copies into the reused buffers instead of allocating.
    while (at < end) {
      const copied = buffer.copy(this.#current, this.#filled, at, end);
      at += copied;
      this.#filled += copied;
      if (this.#filled === bufferBytes) this.#next();
    }
    if (this.#left === 0) {
      if (this.#filled > 0) this.#next();
      this.#notify();
      this.#socket.destroy();
    }
    this.#isPaused = this.#free.length === 0;
    return !this.#isPaused;
  }

  /** Consumes header bytes. Once the headers are complete, returns the part of `data` that belongs to the body. */
  #takeHead(data: Buffer): Buffer | undefined {
    const before = this.#headText.length;
    this.#headText += data.toString('latin1');
    const end = this.#headText.indexOf('\r\n\r\n');
    if (end < 0) {
      if (this.#headText.length > maxHeadBytes) this.#fail(new Error('the response headers are too long'));
      return undefined;
    }
    const head = this.#headText.slice(0, end);
    const status = Number(/^HTTP\/1\.1 (\d{3})/.exec(head)?.[1]);
    // Ignore the body of an unsuccessful response, however it is framed.
    const contentLength = status >= 300 ? 0 : Number(/\r\ncontent-length: *(\d+)/i.exec(head)?.[1]);
    if (!Number.isInteger(status) || !Number.isInteger(contentLength)) {
      this.#fail(new Error('the response has no valid status line or no Content-Length'));
      return undefined;
    }
    this.#left = contentLength;
    this.#head.resolve({ status, contentLength, body: this.#body() });
    return data.subarray(end + 4 - before);
  }

  #next(): void {
    this.#full.push(this.#current.subarray(0, this.#filled));
    this.#filled = 0;
    this.#current = this.#free.pop() ?? Buffer.allocUnsafe(bufferBytes);
    this.#notify();
  }

  async *#body(): AsyncGenerator<Buffer> {
    try {
      for (;;) {
        const piece = this.#full.shift();
        if (piece) {
          yield piece;
          this.#free.push(Buffer.from(piece.buffer, piece.byteOffset, bufferBytes));
          if (this.#isPaused) this.#socket.resume();
          this.#isPaused = false;
        } else if (this.#left === 0) return;
        else if (this.#failure) throw this.#failure;
        else await this.#changed.promise;
      }
    } finally {
      this.#socket.destroy();
    }
  }

  #fail(error: Error): void {
    if (this.#failure || this.#left === 0) return;
    this.#failure = error;
    this.#head.reject(error);
    this.#notify();
    this.#socket.destroy();
  }

  #notify(): void {
    const { resolve } = this.#changed;
    this.#changed = Promise.withResolvers<void>();
    resolve();
  }
}
