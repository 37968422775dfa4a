/**
 * One SPDY/3.1 session over any duplex byte stream: opens, accepts and carries streams.
 *
 * The session always grants flow-control credit as received data is consumed. However, the SPDY library of kubectl and
 * containerd ignores flow control: it grants no credit and sends without limit. Therefore:
 *
 * 1. The peer's windows apply only after it has sent a WINDOW_UPDATE or SETTINGS frame. Until then, only the
 *    connection's backpressure does.
 * 2. A stream with `maxStreamBufferBytes` of unread data pauses the whole session until it is read or destroyed. This
 *    is the only way to bound memory with such a peer.
 */
import type { Duplex } from 'node:stream';
import { type Frame, FrameReader, FrameWriter, resetStatus } from './frames.ts';
import type { SpdyHeaders } from './header-block.ts';
import { SpdyStream, type StreamPort } from './stream.ts';

/** The initial flow-control window of a stream (section 2.6.8). */
export const defaultWindowBytes = 64 * 1024;
export const maxStreamBufferBytes = 1024 * 1024;
export const maxStreamsPerSession = 1000;
/** Control frames have no backpressure, so a peer that provokes them and never reads is disconnected. */
const maxUnsentControlFrames = 20_000;

export interface SpdySessionOptions {
  /** Clients open odd stream ids, servers even ones. */
  readonly role: 'client' | 'server';
  /**
   * Called for each stream that the peer opens, up to `maxStreamsPerSession` open streams. The stream is accepted
   * (SYN_REPLY) after this returns, unless it was destroyed. The owner must handle its `error` event. If absent, the
   * peer's streams are refused.
   */
  readonly onStream?: ((stream: SpdyStream) => void) | undefined;
}

export class SpdySession {
  /** Resolves when the connection has ended, with the error that ended it, if any. Never rejects. */
  readonly closed: Promise<Error | undefined>;
  readonly #connection: Duplex;
  readonly #options: SpdySessionOptions;
  readonly #writer = new FrameWriter();
  readonly #streams = new Map<number, SpdyStream>();
  #nextStreamId: number;
  #lastPeerStreamId = 0;
  #peerKeepsWindows = false;
  #peerSaidGoodbye = false;
  #dropped = false;
  #peerInitialWindowBytes = defaultWindowBytes;
  #drainWaiters: (() => void)[] = [];
  #unsentControlFrames = 0;

  constructor(connection: Duplex, options: SpdySessionOptions) {
    this.#connection = connection;
    this.#options = options;
    this.#nextStreamId = options.role === 'client' ? 1 : 2;
    // Errors reach the streams and `closed`. Without a listener, they would crash the process.
    connection.on('error', () => connection.destroy());
    connection.on('drain', () => this.#releaseDrainWaiters());
    connection.on('close', () => {
      this.#releaseDrainWaiters();
      // While a full stream pauses reading, this event is the only sign of a broken connection.
      if (!connection.readableEnded) this.#loseStreams(new Error('the SPDY connection was lost'));
    });
    this.closed = this.#run();
  }

  /** Opens a stream. It can be written at once; the peer's refusal arrives as the stream's error. */
  openStream(headers: SpdyHeaders): SpdyStream {
    const id = this.#nextStreamId;
    this.#nextStreamId += 2;
    const stream = this.#addStream(id, {});
    this.#connection.write(this.#writer.synStream(id, headers));
    return stream;
  }

  /**
   * Sends a ping without waiting for the reply. Writing to a dead peer makes the connection fail, which reveals the
   * failure.
   */
  ping(id: number): void {
    if (this.#connection.writable) this.#connection.write(this.#writer.ping(id));
  }

  /** Sends GOAWAY and ends the connection after all pending writes. */
  close(): void {
    if (this.#connection.writable) this.#connection.end(this.#writer.goaway(this.#lastPeerStreamId));
  }

  /** Destroys the connection immediately. Its streams close without an error. */
  destroy(): void {
    this.#dropped = true;
    this.#connection.destroy();
  }

  async #run(): Promise<Error | undefined> {
    let failure: Error | undefined;
    try {
      const reader = new FrameReader();
      for await (const chunk of this.#connection.iterator({ destroyOnReturn: false })) {
        for (const frame of reader.push(chunk as Buffer)) await this.#handle(frame);
      }
    } catch (error) {
      failure = error as Error;
    }
    if (this.#peerSaidGoodbye && !failure) for (const stream of this.#streams.values()) stream.receiveEnd();
    this.#loseStreams(failure ?? new Error('the SPDY connection ended while the stream was still open'));
    if (failure) this.#connection.destroy();
    else this.#connection.end();
    return failure;
  }

  #loseStreams(cause: Error): void {
    for (const stream of [...this.#streams.values()]) stream.connectionLost(this.#dropped ? undefined : cause);
    this.#streams.clear();
  }

  #handle(frame: Frame): Promise<void> | undefined {
    switch (frame.type) {
      case 'syn-stream':
        this.#accept(frame);
        return undefined;
      case 'data':
        return this.#receiveData(frame);
      case 'syn-reply':
      case 'headers':
        if (frame.fin) this.#streams.get(frame.streamId)?.receiveEnd();
        return undefined;
      case 'rst-stream':
        this.#streams.get(frame.streamId)?.receiveReset(frame.status);
        return undefined;
      case 'ping':
        // Echoes only the peer's pings. IDs with this side's parity are replies to its own pings (section 2.6.5).
        if (frame.id % 2 !== this.#nextStreamId % 2) this.#sendControl(this.#writer.ping(frame.id));
        return undefined;
      case 'window-update':
        this.#peerKeepsWindows = true;
        this.#streams.get(frame.streamId)?.grant(frame.deltaBytes);
        return undefined;
      case 'settings':
        this.#applySettings(frame.initialWindowBytes);
        return undefined;
      case 'goaway':
        // Open streams continue, and end normally when the peer closes the connection.
        this.#peerSaidGoodbye = true;
        return undefined;
    }
  }

  #accept(frame: Extract<Frame, { type: 'syn-stream' }>): void {
    const { streamId } = frame;
    const peerParity = this.#options.role === 'server' ? 1 : 0;
    if (streamId % 2 !== peerParity || streamId <= this.#lastPeerStreamId) {
      throw new Error(
        `the SPDY peer opened a stream with the invalid id ${streamId} (its last id was ${this.#lastPeerStreamId})`,
      );
    }
    this.#lastPeerStreamId = streamId;
    if (!this.#options.onStream || this.#streams.size >= maxStreamsPerSession) {
      this.#sendControl(this.#writer.rstStream(streamId, resetStatus.refusedStream));
      return;
    }
    const stream = this.#addStream(streamId, frame.headers);
    this.#options.onStream(stream);
    if (stream.destroyed) return;
    this.#sendControl(this.#writer.synReply(streamId, {}));
    if (frame.unidirectional) stream.end();
    if (frame.fin) stream.receiveEnd();
  }

  #receiveData(frame: Extract<Frame, { type: 'data' }>): Promise<void> | undefined {
    const stream = this.#streams.get(frame.streamId);
    // Ignores data for an unknown stream, because data may still be in flight for a stream that this side has reset.
    if (!stream) return undefined;
    const room = frame.data.length > 0 ? stream.receive(frame.data) : undefined;
    if (frame.fin) stream.receiveEnd();
    return room;
  }

  #applySettings(initialWindowBytes: number | undefined): void {
    this.#peerKeepsWindows = true;
    if (initialWindowBytes === undefined) return;
    const changeBytes = initialWindowBytes - this.#peerInitialWindowBytes;
    this.#peerInitialWindowBytes = initialWindowBytes;
    for (const stream of this.#streams.values()) stream.grant(changeBytes);
  }

  #addStream(id: number, headers: Record<string, string>): SpdyStream {
    const stream = new SpdyStream(id, headers, this.#portOf(id), {
      sendWindowBytes: this.#peerInitialWindowBytes,
      maxBufferBytes: maxStreamBufferBytes,
      creditBytes: defaultWindowBytes / 2,
    });
    this.#streams.set(id, stream);
    return stream;
  }

  #portOf(id: number): StreamPort {
    return {
      peerKeepsWindows: () => this.#peerKeepsWindows,
      sendData: (data, fin, done) => {
        if (!this.#connection.writable) done(new Error('the SPDY connection is closed'));
        else if (this.#connection.write(this.#writer.data(id, data, fin))) done();
        else this.#drainWaiters.push(done);
      },
      sendReset: (status) => this.#sendControl(this.#writer.rstStream(id, status)),
      sendCredit: (bytes) => this.#sendControl(this.#writer.windowUpdate(id, bytes)),
      remove: () => {
        this.#streams.delete(id);
      },
    };
  }

  #sendControl(frame: Buffer): void {
    if (!this.#connection.writable || this.#connection.write(frame)) return;
    if (++this.#unsentControlFrames > maxUnsentControlFrames)
      this.#connection.destroy(
        new Error(`the SPDY peer is not reading: more than ${maxUnsentControlFrames} control frames are unsent`),
      );
  }

  #releaseDrainWaiters(): void {
    this.#unsentControlFrames = 0;
    const waiters = this.#drainWaiters;
    this.#drainWaiters = [];
    for (const waiter of waiters) waiter();
  }
}
