/**
 * Makes unary gRPC calls with a pre-encoded body, over one HTTP/2 connection that is opened on demand (gRPC's
 * `PROTOCOL-HTTP2.md`).
 */
import { type ClientHttp2Session, type ClientHttp2Stream, connect, type IncomingHttpHeaders } from 'node:http2';
import { promisify } from 'node:util';
import { gunzipSync, gzip } from 'node:zlib';
import { connectStream, type StreamOptions } from '../../../lib/outgoing/index.ts';
import { codeOfHttp, retryDelayMsOf } from './grpc-status.ts';

const compress = promisify(gzip);
const level = 1;
const answerTimeoutMs = 60_000;
const maxAnswerBytes = 1 << 20;
const prefixBytes = 5;

export interface GrpcAnswer {
  readonly code: number;
  readonly httpStatus: number;
  readonly message: string;
  readonly retryDelayMs: number | undefined;
  readonly body: Buffer;
}

export class GrpcSender {
  readonly #to: StreamOptions;
  readonly #url: URL;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #closing = new AbortController();
  #session: ClientHttp2Session | undefined;
  #opening: Promise<ClientHttp2Session> | undefined;

  constructor(url: URL, to: StreamOptions, headers: Readonly<Record<string, string>>) {
    this.#url = url;
    this.#to = { ...to, protocols: ['h2'] };
    this.#headers = headers;
  }

  /**
   * Returns the response, whatever its status.
   *
   * @throws Error from the connection, or the signal's reason
   */
  async call(path: string, message: Uint8Array, signal: AbortSignal): Promise<GrpcAnswer> {
    const packed = await compress(message, { level });
    const prefix = Buffer.alloc(prefixBytes);
    prefix[0] = 1;
    prefix.writeUInt32BE(packed.length, 1);
    const session = await this.#connect();
    signal.throwIfAborted();
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      'grpc-encoding': 'gzip',
      te: 'trailers',
      ...this.#headers,
    });
    // An aborted call may mean that the receiver vanished silently, so the next call gets a new connection.
    const abort = () => session.destroy();
    signal.addEventListener('abort', abort, { once: true });
    try {
      stream.write(prefix);
      stream.end(packed);
      const answer = await answerOf(stream);
      signal.throwIfAborted();
      return answer;
    } catch (error) {
      throw signal.aborted ? signal.reason : error;
    } finally {
      signal.removeEventListener('abort', abort);
    }
  }

  close(): void {
    this.#closing.abort(new Error('the output was closed'));
    this.#session?.destroy();
  }

  #connect(): Promise<ClientHttp2Session> {
    if (this.#session) return Promise.resolve(this.#session);
    this.#opening ??= this.#open().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  async #open(): Promise<ClientHttp2Session> {
    const socket = await connectStream(this.#to, this.#closing.signal);
    const session = connect(this.#url, { createConnection: () => socket });
    const forget = () => {
      if (this.#session === session) this.#session = undefined;
    };
    // After a GOAWAY or a failure, the next batch opens a new connection.
    session.on('goaway', forget);
    session.on('close', forget);
    session.on('error', forget);
    this.#session = session;
    return session;
  }
}

function answerOf(stream: ClientHttp2Stream): Promise<GrpcAnswer> {
  return new Promise((resolve, reject) => {
    let headers: IncomingHttpHeaders = {};
    let size = 0;
    const pieces: Buffer[] = [];
    const late = Object.assign(new Error(`no data was received for ${answerTimeoutMs / 1000} s`), {
      code: 'ETIMEDOUT',
    });
    stream.setTimeout(answerTimeoutMs, () => stream.destroy(late));
    stream.on('response', (first) => {
      headers = first;
    });
    stream.on('trailers', (last) => {
      headers = { ...headers, ...last };
    });
    stream.on('data', (piece: Buffer) => {
      size += piece.length;
      if (size > maxAnswerBytes) stream.destroy(new Error(`the response is larger than ${maxAnswerBytes} bytes`));
      else pieces.push(piece);
    });
    stream.on('error', reject);
    stream.on('close', () => {
      if (headers[':status'] === undefined) {
        reject(Object.assign(new Error('the connection ended before a response arrived'), { code: 'ECONNRESET' }));
        return;
      }
      try {
        resolve(readAnswer(headers, Buffer.concat(pieces)));
      } catch (error) {
        reject(error);
      }
    });
  });
}

/** @throws Error if the response cannot be parsed */
function readAnswer(headers: IncomingHttpHeaders, body: Buffer): GrpcAnswer {
  const httpStatus = Number(headers[':status']);
  const status = String(headers['grpc-status'] ?? '');
  const details = headers['grpc-status-details-bin'];
  const hasStatus = /^\d{1,2}$/.test(status);
  const code = hasStatus ? Number(status) : codeOfHttp(httpStatus);
  return {
    code,
    httpStatus,
    message: hasStatus ? decodePercents(String(headers['grpc-message'] ?? '')) : `HTTP status ${httpStatus}`,
    retryDelayMs: details === undefined ? undefined : retryDelayMsOf(Buffer.from(String(details), 'base64')),
    body: code === 0 ? unframe(body) : Buffer.alloc(0),
  };
}

function unframe(body: Buffer): Buffer {
  const isWhole = body.length >= prefixBytes && body.readUInt32BE(1) === body.length - prefixBytes;
  if (!isWhole || body[0]! > 1) throw new Error('the response is not a single gRPC message');
  const message = body.subarray(prefixBytes);
  return body[0] === 1 ? gunzipSync(message, { maxOutputLength: maxAnswerBytes }) : message;
}

function decodePercents(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
