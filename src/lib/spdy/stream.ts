/**
 * One SPDY stream as a Node.js duplex. `end()` sends FIN and leaves the other direction open; `destroy()` before both
 * directions have ended sends RST_STREAM. A reset by the peer is the stream's `error`, unless this side has already
 * sent FIN.
 */
import { Duplex } from 'node:stream';
import { resetStatus } from './frames.ts';

/** The maximum data per frame, small enough that the streams of a session share the connection fairly. */
const maxDataFrameBytes = 32 * 1024;

/** The operations that a stream needs from its session. */
export interface StreamPort {
  peerKeepsWindows(): boolean;
  /**
   * `done` is called when the connection can accept more data or has closed. It gets an error if the connection was
   * already closed.
   */
  sendData(data: Buffer, fin: boolean, done: (error?: Error) => void): void;
  sendReset(status: number): void;
  sendCredit(bytes: number): void;
  remove(): void;
}

export interface StreamLimits {
  /** The peer's initial flow-control window. */
  readonly sendWindowBytes: number;
  /** The number of unread bytes at which `receive` makes the session pause reading. */
  readonly maxBufferBytes: number;
  /** Credit is granted in portions of at least this size. */
  readonly creditBytes: number;
}

export class SpdyStream extends Duplex {
  readonly id: number;
  /** The SYN_STREAM headers with lower-case names; empty for locally opened streams. */
  readonly headers: Readonly<Record<string, string>>;
  readonly #port: StreamPort;
  readonly #limits: StreamLimits;
  #sendWindowBytes: number;
  #receivedBytes = 0;
  #creditedBytes = 0;
  #peerEnded = false;
  #peerGone = false;
  #finSent = false;
  #onGrant: (() => void) | undefined;
  #onRoom: (() => void) | undefined;

  constructor(id: number, headers: Record<string, string>, port: StreamPort, limits: StreamLimits) {
    super({ allowHalfOpen: true, readableHighWaterMark: limits.creditBytes, writableHighWaterMark: 64 * 1024 });
    this.id = id;
    this.headers = headers;
    this.#port = port;
    this.#limits = limits;
    this.#sendWindowBytes = limits.sendWindowBytes;
  }

  /**
   * Called by the session with data. If the buffer is full, returns a promise that resolves when there is space again.
   */
  receive(data: Buffer): Promise<void> | undefined {
    if (this.destroyed || this.#peerEnded) return undefined;
    this.#receivedBytes += data.length;
    this.push(data);
    if (this.readableLength < this.#limits.maxBufferBytes) return undefined;
    return new Promise((resolve) => {
      this.#onRoom = resolve;
    });
  }

  /** Called by the session on FIN. */
  receiveEnd(): void {
    if (this.#peerEnded || this.destroyed) return;
    this.#peerEnded = true;
    this.push(null);
  }

  /** Called by the session on RST_STREAM. After this side's FIN, it counts as a normal end. */
  receiveReset(status: number): void {
    if (this.#finSent) {
      this.receiveEnd();
      return;
    }
    this.#peerGone = true;
    this.destroy(new Error(`SPDY stream ${this.id} was reset by the peer: status ${status}`));
  }

  /**
   * Called by the session when the connection ends; `cause` is undefined if this side dropped it. If the peer had sent
   * FIN, its data stays readable.
   */
  connectionLost(cause: Error | undefined): void {
    this.#peerGone = true;
    if (!this.#peerEnded) this.destroy(cause);
    this.#releaseRoom();
  }

  /** Called by the session on WINDOW_UPDATE or a change of the initial window. `bytes` may be negative. */
  grant(bytes: number): void {
    this.#sendWindowBytes += bytes;
    const resume = this.#onGrant;
    this.#onGrant = undefined;
    resume?.();
  }

  override _read(): void {
    const consumedBytes = this.#receivedBytes - this.readableLength;
    const creditBytes = consumedBytes - this.#creditedBytes;
    if (creditBytes >= this.#limits.creditBytes && !this.#peerEnded) {
      this.#creditedBytes = consumedBytes;
      this.#port.sendCredit(creditBytes);
    }
    this.#releaseRoom();
  }

  override _write(chunk: Buffer, _encoding: string, callback: (error?: Error | null) => void): void {
    if (this.destroyed || chunk.length === 0) {
      callback();
      return;
    }
    let sizeBytes = Math.min(chunk.length, maxDataFrameBytes);
    if (this.#port.peerKeepsWindows()) {
      if (this.#sendWindowBytes <= 0) {
        this.#onGrant = () => this._write(chunk, _encoding, callback);
        return;
      }
      sizeBytes = Math.min(sizeBytes, this.#sendWindowBytes);
    }
    this.#sendWindowBytes -= sizeBytes;
    this.#port.sendData(chunk.subarray(0, sizeBytes), false, (error) => {
      if (error) callback(error);
      else this._write(chunk.subarray(sizeBytes), _encoding, callback);
    });
  }

  override _final(callback: (error?: Error | null) => void): void {
    this.#finSent = true;
    this.#port.sendData(Buffer.alloc(0), true, callback);
  }

  override _destroy(error: Error | null, callback: (error?: Error | null) => void): void {
    this.#port.remove();
    if (!this.#peerGone && !(this.#peerEnded && this.#finSent)) this.#port.sendReset(resetStatus.cancel);
    this.#releaseRoom();
    this.grant(0);
    callback(error);
  }

  #releaseRoom(): void {
    const resume = this.#onRoom;
    this.#onRoom = undefined;
    resume?.();
  }
}
