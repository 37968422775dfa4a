/**
 * The client of one long-lived bidirectional gRPC call, on a `node:http2` connection of its own. It dials once; if the
 * connection breaks, the owner creates another.
 *
 * Written messages are sent together by {@link ClientStream.flush}. The buffer is not bounded, so the owner checks
 * {@link ClientStream.writable} before it writes more.
 */
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect as connectHttp2,
  type IncomingHttpHeaders,
} from 'node:http2';
import { connect as connectTcp, type Socket } from 'node:net';
import {
  type ConnectionOptions,
  connect as connectTls,
  createSecureContext,
  type PeerCertificate,
  type SecureContext,
  TLSSocket,
} from 'node:tls';
import { serverProblem } from '../tls/explain-connection.ts';
import { messagePrefixBytes } from './frames.ts';
import { maxHeaderBytes } from './limits.ts';
import type { TlsPems } from './server.ts';
import { GrpcError, type GrpcStatus, grpcStatus } from './status.ts';

/** A silent connection is pinged after this time, and closed if it stays silent for as long again. */
const keepaliveMs = 1_000;
const maxResponseBytes = 1 << 20;
/** The stream is not writable while at least this many bytes are unsent. */
const highWaterBytes = 256 << 10;

export interface ClientStreamOptions {
  /** `host:port` or `[address]:port`. */
  readonly address: string;
  /** `/package.Service/Method`. */
  readonly path: string;
  /** If absent, the connection is unencrypted, for tests. */
  readonly tls?: ClientTls | undefined;
  readonly onMessage: (message: Uint8Array) => void;
  /** Called when {@link ClientStream.writable} becomes true again. */
  readonly onDrain: () => void;
  /**
   * Called once, unless {@link ClientStream.close} was called first. The error has the server's status, INTERNAL if a
   * response is compressed or too long, or UNAVAILABLE if the call ended without a status.
   */
  readonly onEnd: (error: GrpcError) => void;
}

export interface ClientTls extends TlsPems {
  /**
   * Checks that a certificate signed by the cluster CA belongs to the intended server. Returns undefined if it does.
   */
  readonly checkServer: (certificate: PeerCertificate) => Error | undefined;
}

export class ClientStream {
  readonly #options: ClientStreamOptions;
  readonly #socket: Socket;
  #session: ClientHttp2Session | undefined;
  #call: ClientHttp2Stream | undefined;
  #keepalive: NodeJS.Timeout | undefined;
  #ended = false;
  #unflushed: Buffer[] = [];
  /** The number of bytes that the owner has written and the socket has not yet accepted. */
  #unsentBytes = 0;
  #partialResponse: Buffer | undefined;

  constructor(options: ClientStreamOptions) {
    this.#options = options;
    const { host, port } = splitTarget(options.address);
    this.#socket = options.tls ? connectTls(tlsOptions(host, port, options.tls)) : connectTcp({ host, port });
    this.#socket.setNoDelay(true);
    this.#socket.once(options.tls ? 'secureConnect' : 'connect', () => this.#begin());
    this.#socket.on('error', (error) => this.#end(grpcStatus.unavailable, error.message, error));
    this.#socket.on('close', () => this.#end(grpcStatus.unavailable, 'the connection was closed'));
  }

  /** Whether the owner may write more. If this is false, `onDrain` is called when it becomes true again. */
  get writable(): boolean {
    return this.#unsentBytes < highWaterBytes;
  }

  /** Buffers a copy of the message until the next {@link flush}. */
  write(message: Uint8Array): void {
    if (this.#ended) return;
    const framed = Buffer.allocUnsafe(messagePrefixBytes + message.length);
    framed[0] = 0;
    framed.writeUInt32BE(message.length, 1);
    framed.set(message, messagePrefixBytes);
    this.#unflushed.push(framed);
    this.#unsentBytes += framed.length;
  }

  flush(): void {
    if (!this.#call || this.#ended || this.#unflushed.length === 0) return;
    const bytes = this.#unflushed.length === 1 ? this.#unflushed[0]! : Buffer.concat(this.#unflushed);
    this.#unflushed = [];
    this.#call.write(bytes, (error) => {
      if (error || this.#ended) return;
      const wasFull = !this.writable;
      this.#unsentBytes -= bytes.length;
      if (wasFull && this.writable) this.#options.onDrain();
    });
  }

  /** Closes the connection. No callback is called after this. */
  close(): void {
    if (this.#ended) return;
    this.#ended = true;
    clearInterval(this.#keepalive);
    this.#unflushed = [];
    // Destroys the connection in the next event loop turn, because node:http2 writes only at the end of this one. The
    // last flush may contain a Raft leader's request to transfer leadership.
    setImmediate(() => {
      this.#session?.destroy();
      this.#socket.destroy();
    });
  }

  #begin(): void {
    if (this.#ended) return;
    const { tls, address, path } = this.#options;
    const problem = tls && this.#socket instanceof TLSSocket ? serverProblem(this.#socket, tls.ca) : undefined;
    if (problem !== undefined) {
      this.#end(grpcStatus.unavailable, `the server is not accepted: ${problem}`);
      return;
    }
    const session = connectHttp2(tls ? 'https://peer' : 'http://peer', {
      createConnection: () => this.#socket,
      settings: { enablePush: false, maxHeaderListSize: maxHeaderBytes },
    });
    const onError = (error: Error) => this.#end(grpcStatus.unavailable, error.message, error);
    session.on('error', onError);
    session.on('goaway', (_code, _lastStream, reason?: Buffer) =>
      this.#end(
        grpcStatus.unavailable,
        `the server closed the connection with GOAWAY: ${reason?.toString('latin1') || 'no reason given'}`,
      ),
    );
    const head = { ':method': 'POST', ':path': path, ':authority': address };
    const call = session.request({ ...head, 'content-type': 'application/grpc', te: 'trailers' });
    call.on('response', (headers) => this.#onHeaders(headers));
    call.on('trailers', (headers) => this.#onHeaders(headers));
    call.on('data', (chunk: Buffer) => this.#onData(chunk));
    call.on('error', onError);
    call.on('end', () => this.#end(grpcStatus.unavailable, 'the other side ended the call without a status'));
    call.on('close', () => this.#end(grpcStatus.unavailable, 'the other side closed the connection'));
    [this.#session, this.#call] = [session, call];
    this.#watchLiveness(session);
    this.flush();
  }

  #onHeaders(headers: IncomingHttpHeaders): void {
    const { 'grpc-status': status, 'grpc-message': message = '', ':status': httpStatus = 200 } = headers;
    if (status !== undefined) {
      // First delivers the messages that arrived before the status and are still in the stream's buffer.
      while (this.#call!.readableLength > 0 && !this.#ended) this.#call!.read();
      this.#end(Number(status) as GrpcStatus, decodeMessage(String(message)));
    } else if (Number(httpStatus) !== 200) this.#end(grpcStatus.unavailable, `HTTP status ${httpStatus}`);
  }

  #onData(chunk: Buffer): void {
    let bytes = this.#partialResponse ? Buffer.concat([this.#partialResponse, chunk]) : chunk;
    while (bytes.length >= messagePrefixBytes && !this.#ended) {
      const end = messagePrefixBytes + bytes.readUInt32BE(1);
      if (bytes[0] !== 0 || end > maxResponseBytes) {
        this.#end(grpcStatus.internal, 'a response is compressed or too long');
        return;
      }
      if (bytes.length < end) break;
      this.#options.onMessage(bytes.subarray(messagePrefixBytes, end));
      bytes = bytes.subarray(end);
    }
    this.#partialResponse = bytes.length > 0 ? bytes : undefined;
  }

  /**
   * Pings a silent server, and fails the stream if it stays silent. Any received byte counts as a response, because on
   * a slow link a ping waits behind the data that was sent before it.
   */
  #watchLiveness(session: ClientHttp2Session): void {
    let lastBytesRead = -1;
    let wasSilent = false;
    let isPingPending = false;
    this.#keepalive = setInterval(() => {
      const isSilent = this.#socket.bytesRead === lastBytesRead;
      lastBytesRead = this.#socket.bytesRead;
      if (isSilent && wasSilent)
        this.#end(grpcStatus.unavailable, `no data received from the server for ${2 * keepaliveMs} ms`);
      else if (isSilent && !isPingPending && !session.destroyed) {
        isPingPending = true;
        session.ping(() => {
          isPingPending = false;
        });
      }
      wasSilent = isSilent;
    }, keepaliveMs);
  }

  #end(status: GrpcStatus, message: string, cause?: Error): void {
    if (this.#ended) return;
    this.close();
    this.#options.onEnd(new GrpcError(status, message, { cause }));
  }
}

function decodeMessage(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Splits `host:port` or `[address]:port`. */
export function splitTarget(address: string): { host: string; port: number } {
  const colon = address.lastIndexOf(':');
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
  return { host, port: Number(address.slice(colon + 1)) };
}

/**
 * Caches the last TLS context. Parsing the key and certificates costs more than dialing, and a dead peer is redialed
 * often.
 */
let last: (TlsPems & { readonly context: SecureContext }) | undefined;

function contextOf({ ca, cert, key }: TlsPems): SecureContext {
  if (last?.key !== key || last.cert !== cert || last.ca !== ca)
    last = { ca, cert, key, context: createSecureContext({ ca, cert, key, minVersion: 'TLSv1.2' }) };
  return last.context;
}

function tlsOptions(host: string, port: number, { checkServer, ...pems }: ClientTls): ConnectionOptions {
  return {
    host,
    port,
    secureContext: contextOf(pems),
    // The server is identified by its certificate alone, regardless of the dialed address.
    servername: 'trimast-master',
    checkServerIdentity: (_host, certificate) => checkServer(certificate),
    // `#begin` verifies the certificate before anything is sent, which allows a precise error message.
    rejectUnauthorized: false,
    ALPNProtocols: ['h2'],
  };
}
