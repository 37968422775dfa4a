/**
 * One connection to a forward protocol receiver. It performs the handshake if a shared key is set, sends chunks, and
 * matches acknowledgments to them by ID.
 */
import type { Duplex } from 'node:stream';
import { MsgpackFrames, MsgpackReader } from '../../../lib/msgpack/index.ts';
import { connectStream, type StreamOptions } from '../../../lib/outgoing/index.ts';
import { type ForwardCredentials, readHelo, signInRefused, writePing } from '../../forward-protocol/handshake.ts';
import type { Chunk } from './chunks.ts';

/** An acknowledgment timed out. The receiver may be gone, or only slow. */
export class NothingConfirmed extends Error {}

/** The receiver refused the handshake. `cause` is the reason that it gave. */
export class SignInRefused extends Error {}

const signInTimeoutMs = 10_000;
/** Receivers send only acknowledgments and handshake messages. */
const maxAnswerBytes = 64 * 1024;

interface Waiting {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export interface SignIn {
  readonly hostname: string;
  readonly credentials: ForwardCredentials | undefined;
}

export class ForwardConnection {
  readonly #socket: Duplex;
  readonly #frames = new MsgpackFrames(maxAnswerBytes);
  readonly #chunks = new Map<string, Waiting>();
  /** Receives the next handshake message. */
  #signIn: ((message: Buffer) => void) | undefined;
  #ended: Error | undefined;

  private constructor(socket: Duplex) {
    this.#socket = socket;
    socket.on('data', (piece: Buffer) => this.#receive(piece));
    socket.on('error', (error) => this.close(error));
    socket.on('close', () => this.close(new Error('the receiver closed the connection')));
  }

  /** @throws Error if the connection or the handshake fails */
  static async open(to: StreamOptions, signIn: SignIn, signal: AbortSignal): Promise<ForwardConnection> {
    const connection = new ForwardConnection(await connectStream(to, signal));
    if (signIn.credentials) await connection.#prove(signIn.hostname, signIn.credentials);
    return connection;
  }

  get isOpen(): boolean {
    return this.#ended === undefined;
  }

  /**
   * Resolves when the receiver acknowledges the chunk.
   *
   * @throws Error if the connection ends first
   */
  send({ id, message }: Chunk, timeoutMs: number): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    if (this.#ended) return Promise.reject(this.#ended);
    const late = () =>
      this.close(
        new NothingConfirmed(`the receiver did not acknowledge a chunk of events within ${timeoutMs / 1000} s`),
      );
    const timer = setTimeout(late, timeoutMs);
    this.#chunks.set(id, { resolve, reject });
    this.#socket.write(message);
    return promise.finally(() => clearTimeout(timer));
  }

  /** Resolves when the socket has accepted the chunk. Used without acknowledgments. */
  write({ message }: Chunk): Promise<void> {
    if (this.#ended) return Promise.reject(this.#ended);
    return new Promise((resolve, reject) => {
      this.#socket.write(message, (error) => (error ? reject(error) : resolve()));
    });
  }

  close(reason: Error): void {
    if (this.#ended) return;
    this.#ended = reason;
    this.#socket.destroy();
    for (const { reject } of this.#chunks.values()) reject(reason);
    this.#chunks.clear();
    this.#signIn?.(Buffer.alloc(0));
  }

  async #prove(hostname: string, credentials: ForwardCredentials): Promise<void> {
    const late = () =>
      this.close(new Error('the shared-key handshake timed out; check that the receiver has a shared key configured'));
    const timer = setTimeout(late, signInTimeoutMs);
    try {
      const helo = readHelo(await this.#nextMessage());
      if (!helo)
        throw new Error(
          'the receiver did not start the shared-key handshake: it has no shared key, or does not use the forward protocol',
        );
      const { ping, problemOf } = writePing(helo, hostname, credentials);
      const answer = this.#nextMessage();
      this.#socket.write(ping);
      const problem = problemOf(await answer);
      if (problem?.startsWith(`${signInRefused}: `))
        throw new SignInRefused(signInRefused, { cause: problem.slice(signInRefused.length + 2) });
      if (problem) throw new Error(problem);
    } catch (error) {
      this.close(error as Error);
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  async #nextMessage(): Promise<Buffer> {
    const message = this.#ended
      ? undefined
      : await new Promise<Buffer>((resolve) => {
          this.#signIn = resolve;
        });
    this.#signIn = undefined;
    if (this.#ended) throw this.#ended;
    return message!;
  }

  #receive(piece: Buffer): void {
    try {
      for (const message of this.#frames.push(piece)) {
        if (this.#signIn) this.#signIn(Buffer.from(message));
        else this.#confirm(message);
      }
    } catch (error) {
      this.close(error as Error);
    }
  }

  #confirm(message: Buffer): void {
    const value = new MsgpackReader(message).read();
    if (Array.isArray(value) && value[0] === 'HELO') {
      this.close(new Error('the receiver requires a shared key: set sharedKey'));
      return;
    }
    const { ack } = (value ?? {}) as { ack?: unknown };
    if (typeof ack !== 'string') return;
    this.#chunks.get(ack)?.resolve();
    this.#chunks.delete(ack);
  }
}
