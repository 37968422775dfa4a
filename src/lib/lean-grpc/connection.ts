/**
 * The server side of one HTTP/2 connection (RFC 9113), limited to what gRPC and simple HTTP requests need: bytes in,
 * calls and bytes out. It uses no socket, and no timers except the calls' deadlines.
 *  The output of one event loop turn is usually sent in a single write. The connection buffers it and calls
 *  `wantsFlush` once, and the owner calls {@link flush} at the end of the turn. The connection flushes earlier in some
 *  cases, such as when the buffer grows large or no call remains open.
 */

import type { WithOptional } from '../with-defaults.ts';
import { Call, type CallTransport, type Method, type PeerIdentity, type RequestHead } from './call.ts';
import { frameViolation, priorityBytes, settingBytes, settingViolation } from './frame-rules.ts';
import {
  defaultWindowBytes,
  errorCode,
  FrameWriter,
  flag,
  frameHeaderBytes,
  frameType,
  maxFrameBytes,
  maxWindowBytes,
  messagePrefixBytes,
  preface,
  setting,
} from './frames.ts';
import { HpackDecoder, HpackError, ResponseHeaders } from './hpack.ts';
import type { HttpExchange } from './http-exchange.ts';
import { HttpStream, type HttpTransport } from './http-stream.ts';
import {
  type LeanLimits,
  maxAnswerBytes,
  maxConnectionOutputBytes,
  maxControlFrames,
  maxHeaderBytes,
  maxResets,
  streamHighWaterBytes,
} from './limits.ts';
import type { Message } from './pieces.ts';
import { completeOwner } from './released-transport.ts';
import { type HeaderBlock, interpretHeaders } from './request-head.ts';
import type { Ending, ServerStream } from './server-stream.ts';
import { type GrpcStatus, grpcStatus } from './status.ts';
import { StreamIds } from './stream-ids.ts';

export interface ConnectionOwner {
  /** Returns false on backpressure; the owner then calls {@link ServerConnection.drained} later. */
  write(bytes: Buffer): boolean;
  /** Closes the connection after the written data has been sent. */
  close(): void;
  wantsFlush(connection: ServerConnection): void;
  /** Requests a flush within a few milliseconds, unless one happens earlier. */
  wantsFlushLater(connection: ServerConnection): void;
  method(path: string): Method | undefined;
  /** Handles a request that is not a gRPC call. */
  http(exchange: HttpExchange): void;
  hasService(name: string): boolean;
  readonly limits: LeanLimits;
  /** The reason why all of this peer's calls are refused; undefined if they are allowed. */
  readonly refusal: string | undefined;
  account(bytes: number): boolean;
  failed(path: string, error: unknown): void;
}

const acceptedEncodings = 'identity,gzip';
const ok: Ending = { status: grpcStatus.ok, message: '' };
const noBytes = new Uint8Array(0);
const unknownMethod: Method = { kind: 'unary', handle: () => undefined };
const keepalivePayload = Buffer.from('trimast?', 'latin1');

export class ServerConnection implements CallTransport, HttpTransport {
  readonly peer: PeerIdentity;
  readonly #owner: ConnectionOwner;
  readonly #out = new FrameWriter();
  readonly #decoder = new HpackDecoder(interpretHeaders);
  readonly #ids = new StreamIds();
  readonly #responseHeaders = new ResponseHeaders();
  readonly #streams = new Map<number, ServerStream>();
  /**
   * Streams with queued data that take turns to send. A stream whose own window is used up leaves the set until that
   * window grows.
   */
  readonly #ready = new Set<ServerStream>();
  /** The memory used by queued responses, and the calls that are deferred until that memory use drops. */
  #heldBytes = 0;
  readonly #notBegun = new Set<Call>();
  #pumping = false;
  #rest: Buffer | undefined;
  #greeted = false;
  #closed = false;
  #draining = false;
  #flushWanted = false;
  #networkFull = false;
  /** The highest stream ID that was accepted, which GOAWAY reports. */
  #lastStream = 0;
  #window = defaultWindowBytes;
  #initialWindow = defaultWindowBytes;
  #unacknowledged = 0;
  #headerBlock: { stream: number; flags: number; isSelfDependent: boolean; parts: Buffer[]; bytes: number } | undefined;
  #controlFrames = 0;
  #resets = 0;
  /** Whether data has arrived since the last `checkAlive`. */
  #heard = true;

  constructor(owner: WithOptional<ConnectionOwner, 'http'>, peer: PeerIdentity) {
    this.#owner = completeOwner(owner);
    this.peer = peer;
    const { maxStreamsPerConnection, streamWindowBytes, connectionWindowBytes } = owner.limits;
    this.#out.settings([
      [setting.maxConcurrentStreams, maxStreamsPerConnection],
      [setting.initialWindowSize, streamWindowBytes],
      [setting.maxHeaderListSize, maxHeaderBytes],
    ]);
    this.#out.windowUpdate(0, connectionWindowBytes - defaultWindowBytes);
    this.#wantFlush();
  }

  get limits(): LeanLimits {
    return this.#owner.limits;
  }

  get openCalls(): number {
    return this.#streams.size;
  }

  /** Whether the client has sent the HTTP/2 preface. */
  get greeted(): boolean {
    return this.#greeted;
  }

  // --- Called by the owner ---

  receive(chunk: Buffer): void {
    if (this.#closed) return;
    this.#heard = true;
    const buffer = this.#rest ? Buffer.concat([this.#rest, chunk]) : chunk;
    this.#rest = undefined;
    let position = 0;
    if (!this.#greeted) {
      const length = Math.min(buffer.length, preface.length);
      if (preface.compare(buffer, 0, length, 0, length) !== 0) {
        this.#goAway(errorCode.protocol, 'this port accepts only gRPC over HTTP/2');
        return;
      }
      if (length < preface.length) {
        this.#rest = buffer;
        return;
      }
      this.#greeted = true;
      position = preface.length;
    }
    while (buffer.length - position >= frameHeaderBytes && !this.#closed) {
      const length = (buffer[position]! << 16) | (buffer[position + 1]! << 8) | buffer[position + 2]!;
      if (length > maxFrameBytes) {
        this.#goAway(errorCode.frameSize, `a frame of ${length} bytes exceeds the maximum frame size`);
        return;
      }
      const end = position + frameHeaderBytes + length;
      if (end > buffer.length) break;
      const stream = buffer.readUInt32BE(position + 5) & maxWindowBytes;
      this.#frame(buffer[position + 3]!, buffer[position + 4]!, stream, buffer, position + frameHeaderBytes, end);
      position = end;
    }
    if (position < buffer.length) this.#rest = Buffer.from(buffer.subarray(position));
  }

  flush(): void {
    this.#flushWanted = false;
    if (this.#out.length === 0 || this.#closed) return;
    this.#networkFull = !this.#owner.write(this.#out.take());
  }

  readonly #flushNow = (): void => {
    if (this.#streams.size === 0) this.flush();
  };

  /** Resumes sending after the socket has drained. */
  drained(): void {
    this.#networkFull = false;
    this.#pumpAll();
  }

  /** Marks the connection as closed and cancels all its streams. */
  lost(): void {
    this.#closed = true;
    for (const stream of this.#streams.values()) stream.close(true);
    this.#streams.clear();
    this.#ready.clear();
    this.#notBegun.clear();
  }

  /** Refuses new calls, and closes the connection once the running calls finish. */
  drain(): void {
    if (this.#closed || this.#draining) return;
    this.#draining = true;
    this.#out.goAway(this.#lastStream, errorCode.none, 'this server is shutting down');
    this.#wantFlush();
    this.#closeIfDrained();
  }

  /** Returns whether data has arrived since the last check. If not, sends a ping. */
  checkAlive(): boolean {
    const heard = this.#heard;
    this.#heard = false;
    if (!heard) {
      this.#out.ping(keepalivePayload, false);
      this.#wantFlush();
    }
    return heard;
  }

  forgiveStrikes(): void {
    this.#controlFrames = 0;
    this.#resets = 0;
  }

  // --- Called by the streams ---

  reply(call: Call, message: Message): void {
    const bytes = messagePrefixBytes + message.length;
    if (this.#fits(call, bytes) && message instanceof Uint8Array) {
      this.#sendHead(call);
      this.#window -= bytes;
      this.#out.message(call.id, message);
      this.#sendEnd(call, ok);
      return;
    }
    this.send(call, message);
    if (!call.ended) this.finish(call);
  }

  send(call: Call, message: Message): boolean {
    if (message.length > maxAnswerBytes) {
      const sizes = `${message.length} vs. ${maxAnswerBytes}`;
      call.fail(grpcStatus.resourceExhausted, `grpc: trying to send message larger than max (${sizes})`);
      return false;
    }
    this.#sendHead(call);
    const bytes = messagePrefixBytes + message.length;
    if (call.queuedBytes === 0 && this.#fits(call, bytes) && message instanceof Uint8Array) {
      this.#window -= bytes;
      call.window -= bytes;
      this.#out.message(call.id, message);
      this.#wantFlush();
      return true;
    }
    const isWhole = message instanceof Uint8Array;
    const framed = Buffer.allocUnsafe(isWhole ? bytes : messagePrefixBytes);
    framed[0] = 0;
    framed.writeUInt32BE(message.length, 1);
    if (isWhole) framed.set(message, messagePrefixBytes);
    this.#queue(call, framed);
    if (!isWhole) this.#queue(call, message);
    this.#pumpAll();
    return call.queuedBytes < streamHighWaterBytes;
  }

  /** Whether `bytes` fit into a single frame and both flow-control windows, and the socket has no backpressure. */
  #fits(stream: ServerStream, bytes: number): boolean {
    return bytes <= maxFrameBytes && bytes <= stream.window && bytes <= this.#window && !this.#networkFull;
  }

  finish(stream: ServerStream): void {
    if (stream.isGrpc) this.#sendHead(stream);
    this.#finish(stream, ok);
  }

  finishWithError(call: Call, status: GrpcStatus, message: string): void {
    this.#finish(call, { status, message });
  }

  mayStart(call: Call): boolean {
    if (this.#heldBytes <= maxConnectionOutputBytes) return true;
    this.#notBegun.add(call);
    return false;
  }

  sendHead(stream: HttpStream, status: number, contentType: string): void {
    this.#controlFrames = 0;
    stream.headSent = true;
    this.#out.headers(stream.id, this.#responseHeaders.plain(status, contentType), false);
    this.#wantFlush();
  }

  sendBytes(stream: HttpStream, bytes: Uint8Array): void {
    this.#queue(stream, Buffer.from(bytes));
    this.#pumpAll();
  }

  resetStream(call: ServerStream, code: number): void {
    this.#sendReset(call.id, code);
    this.#forget(call, true);
  }

  credit(call: ServerStream, bytes: number): void {
    if (call.remoteEnded) return;
    this.#out.windowUpdate(call.id, bytes);
    this.#wantFlush();
  }

  account(bytes: number): boolean {
    return this.#owner.account(bytes);
  }

  failed(call: Call, error: unknown): void {
    this.#owner.failed(call.head.path, error);
  }

  // --- Incoming frames ---

  #frame(type: number, flags: number, stream: number, buffer: Buffer, start: number, end: number): void {
    if (this.#headerBlock && (type !== frameType.continuation || stream !== this.#headerBlock.stream)) {
      this.#goAway(errorCode.protocol, 'a header block was interrupted by a frame other than its CONTINUATION');
      return;
    }
    const violation = frameViolation(type, flags, stream, end - start);
    if (violation) {
      this.#goAway(...violation);
      return;
    }
    switch (type) {
      case frameType.data:
        this.#data(flags, stream, buffer, start, end);
        break;
      case frameType.headers:
        this.#headers(flags, stream, buffer, start, end);
        break;
      case frameType.continuation:
        this.#continuation(flags, buffer.subarray(start, end));
        break;
      case frameType.windowUpdate:
        this.#windowUpdate(stream, buffer.readUInt32BE(start) & maxWindowBytes);
        break;
      case frameType.reset:
        this.#reset(stream);
        break;
      case frameType.settings:
        if (!(flags & flag.ack)) this.#settings(buffer, start, end);
        break;
      case frameType.ping:
        if (!(flags & flag.ack) && this.#admitControlFrame()) {
          // Clients ping with nearly every call to measure bandwidth, so the ack is sent together with the call's
          // response.
          this.#out.ping(buffer.subarray(start, end), true);
          if (!this.#flushWanted) this.#owner.wantsFlushLater(this);
        }
        break;
      case frameType.priority:
        if (dependency(buffer, start) === stream) this.#goAway(errorCode.protocol, 'a stream depends on itself');
        break;
      default:
        // Ignore the client's GOAWAY and unknown frame types.
        break;
    }
  }

  #data(flags: number, stream: number, buffer: Buffer, start: number, end: number): void {
    const windowBytes = end - start;
    this.#unacknowledged += windowBytes;
    if (this.#unacknowledged >= this.limits.connectionWindowBytes / 2) {
      this.#out.windowUpdate(0, this.#unacknowledged);
      this.#unacknowledged = 0;
      this.#wantFlush();
    }
    const call = this.#streams.get(stream);
    if (!call) {
      if (!this.#refuseIdle(stream) && !this.#ids.mayBeResetHere(stream))
        this.#sendReset(stream, errorCode.streamClosed);
      return;
    }
    if (flags & flag.padded) {
      const padding = buffer[start]!;
      if (1 + padding > windowBytes) {
        this.#goAway(errorCode.protocol, 'a DATA frame has more padding than its length allows');
        return;
      }
      start += 1;
      end -= padding;
    }
    if (call.remoteEnded) {
      this.resetStream(call, errorCode.streamClosed);
      return;
    }
    if (call.expectedBytes !== undefined) {
      call.expectedBytes -= end - start;
      if (call.expectedBytes < 0) {
        this.resetStream(call, errorCode.protocol);
        return;
      }
    }
    if (end > start) call.receive(buffer.subarray(start, end), windowBytes);
    if (flags & flag.endStream) this.#requestEnded(call);
  }

  #requestEnded(stream: ServerStream): void {
    if (stream.ended) return;
    if (stream.expectedBytes) this.resetStream(stream, errorCode.protocol);
    else stream.halfClosed();
  }

  /**
   * Closes the connection and returns true if the stream is idle, because only HEADERS and PRIORITY may arrive on an
   * idle stream.
   */
  #refuseIdle(stream: number): boolean {
    if (!this.#ids.isIdle(stream)) return false;
    this.#goAway(errorCode.protocol, `stream ${stream} was never opened`);
    return true;
  }

  #headers(flags: number, stream: number, buffer: Buffer, start: number, end: number): void {
    let padding = 0;
    if (flags & flag.padded) padding = buffer[start++]!;
    const isSelfDependent = (flags & flag.priority) !== 0 && dependency(buffer, start) === stream;
    if (flags & flag.priority) start += priorityBytes;
    if (start + padding > end) {
      this.#goAway(errorCode.protocol, 'a HEADERS frame has more padding than its length allows');
      return;
    }
    const block = buffer.subarray(start, end - padding);
    if (flags & flag.endHeaders) this.#open(stream, flags, isSelfDependent, block);
    else this.#headerBlock = { stream, flags, isSelfDependent, parts: [Buffer.from(block)], bytes: block.length };
  }

  #continuation(flags: number, part: Buffer): void {
    const block = this.#headerBlock;
    if (!block) {
      this.#goAway(errorCode.protocol, 'a CONTINUATION frame does not follow an unfinished header block');
      return;
    }
    block.parts.push(Buffer.from(part));
    block.bytes += part.length;
    if (block.bytes > maxHeaderBytes || block.parts.length > 8) {
      this.#goAway(errorCode.calm, `a header block has more than ${maxHeaderBytes} bytes or more than 8 frames`);
      return;
    }
    if (!(flags & flag.endHeaders)) return;
    this.#headerBlock = undefined;
    this.#open(block.stream, block.flags, block.isSelfDependent, Buffer.concat(block.parts));
  }

  #open(stream: number, flags: number, isSelfDependent: boolean, block: Buffer): void {
    let head: HeaderBlock;
    try {
      head = this.#decoder.decode(block);
    } catch (error) {
      if (!(error instanceof HpackError)) throw error;
      this.#goAway(errorCode.compression, error.message);
      return;
    }
    if (!this.#ids.isIdle(stream)) {
      this.#trailers(stream, head.validAs === 'trailers' && (flags & flag.endStream) !== 0);
      return;
    }
    this.#ids.opened(stream);
    if (head.validAs !== 'request' || isSelfDependent) this.#sendReset(stream, errorCode.protocol);
    else if (this.#draining || this.#streams.size >= this.limits.maxStreamsPerConnection)
      this.#sendReset(stream, errorCode.refusedStream);
    else {
      this.#lastStream = stream;
      const opened = head.isGrpc ? this.#openCall(stream, head) : this.#openHttp(stream, head);
      opened.expectedBytes = head.contentLength;
      if (flags & flag.endStream) this.#requestEnded(opened);
    }
  }

  /**
   * Handles HEADERS on a stream that was already opened. Valid trailers only end the request, because no handler reads
   * them.
   */
  #trailers(id: number, isValid: boolean): void {
    const stream = this.#streams.get(id);
    if (!stream) {
      if (!this.#ids.mayBeResetHere(id))
        this.#goAway(errorCode.streamClosed, `a HEADERS frame arrived on closed stream ${id}`);
    } else if (stream.remoteEnded) this.resetStream(stream, errorCode.streamClosed);
    else if (isValid) this.#requestEnded(stream);
    else this.resetStream(stream, errorCode.protocol);
  }

  #openCall(id: number, head: RequestHead): ServerStream {
    const method = this.#owner.method(head.path);
    const call = new Call(this, id, head, method ?? unknownMethod);
    call.window = this.#initialWindow;
    this.#streams.set(id, call);
    if (this.#owner.refusal !== undefined) call.fail(grpcStatus.permissionDenied, this.#owner.refusal);
    else if (head.method !== 'POST')
      call.fail(grpcStatus.internal, `a gRPC call must use the HTTP method POST, not "${head.method}"`);
    else if (!method) {
      const service = head.path.split('/')[1] ?? '';
      const what = this.#owner.hasService(service)
        ? `method ${head.path.split('/')[2] ?? ''} for service ${service}`
        : `service ${service}`;
      call.fail(grpcStatus.unimplemented, `unknown ${what}`);
    } else call.open();
    return call;
  }

  #openHttp(id: number, head: RequestHead): ServerStream {
    const stream = new HttpStream(this, id, head, this.#owner.refusal);
    stream.window = this.#initialWindow;
    this.#streams.set(id, stream);
    this.#owner.http(stream);
    return stream;
  }

  #reset(id: number): void {
    const stream = this.#streams.get(id);
    if (this.#refuseIdle(id) || !stream) return;
    if (!stream.headSent && ++this.#resets > maxResets) {
      this.#goAway(errorCode.calm, 'too many streams were opened and reset');
      return;
    }
    this.#forget(stream, true);
  }

  #settings(buffer: Buffer, start: number, end: number): void {
    if (!this.#admitControlFrame()) return;
    for (let position = start; position < end; position += settingBytes) {
      const id = buffer.readUInt16BE(position);
      const value = buffer.readUInt32BE(position + 2);
      const violation = settingViolation(id, value);
      if (violation) {
        this.#goAway(...violation);
        return;
      }
      if (id === setting.headerTableSize && value < 4_096) this.#responseHeaders.disableTable();
      if (id !== setting.initialWindowSize) continue;
      for (const stream of this.#streams.values()) {
        stream.window += value - this.#initialWindow;
        if (stream.queuedBytes > 0) this.#ready.add(stream);
      }
      this.#initialWindow = value;
    }
    this.#out.settingsAck();
    this.#wantFlush();
    this.#pumpAll();
  }

  #windowUpdate(stream: number, increment: number): void {
    const code = increment === 0 ? errorCode.protocol : errorCode.flowControl;
    if (stream === 0) {
      this.#window += increment;
      if (increment === 0 || this.#window > maxWindowBytes)
        this.#goAway(code, 'a WINDOW_UPDATE frame has an increment of 0 or makes the connection window too large');
      else this.#pumpAll();
      return;
    }
    const call = this.#streams.get(stream);
    if (this.#refuseIdle(stream) || !call) return;
    call.window += increment;
    if (increment === 0 || call.window > maxWindowBytes) this.resetStream(call, code);
    else if (call.queuedBytes > 0) {
      this.#ready.add(call);
      this.#pumpAll();
    }
  }

  // --- Outgoing frames ---

  #sendReset(id: number, code: number): void {
    this.#ids.resetHere(id);
    this.#out.reset(id, code);
    this.#wantFlush();
  }

  #sendHead(call: ServerStream): void {
    this.#controlFrames = 0;
    if (call.headSent) return;
    call.headSent = true;
    this.#out.headers(call.id, this.#responseHeaders.head(), false);
    this.#wantFlush();
  }

  #finish(stream: ServerStream, ending: Ending): void {
    if (stream.queuedBytes > 0) stream.ending = ending;
    else this.#sendEnd(stream, ending);
  }

  #sendEnd(stream: ServerStream, { status, message }: Ending): void {
    this.#controlFrames = 0;
    const headers = this.#responseHeaders;
    if (!stream.isGrpc) this.#out.data(stream.id, noBytes, true);
    else if (status === grpcStatus.ok) this.#out.headers(stream.id, headers.trailersOk(), true);
    else {
      const head = stream.headSent ? [] : [headers.head()];
      const accepted = status === grpcStatus.unimplemented ? acceptedEncodings : undefined;
      this.#out.headers(stream.id, Buffer.concat([...head, headers.trailersError(status, message, accepted)]), true);
    }
    if (!stream.remoteEnded) this.#sendReset(stream.id, errorCode.none);
    this.#wantFlush();
    this.#forget(stream, false);
    // If no other call is open, flushes early, because there are no further responses to batch.
    if (this.#streams.size === 0) queueMicrotask(this.#flushNow);
  }

  #queue(stream: ServerStream, message: Message): void {
    this.#heldBytes -= stream.heldBytes;
    stream.queue(message);
    this.#heldBytes += stream.heldBytes;
    this.#ready.add(stream);
  }

  /**
   * Sends queued data as far as the windows and the socket allow. Streams send one frame each in turn, so a large
   * response does not block the others.
   */
  #pumpAll(): void {
    // A drain callback may send more and reenter here; the running loop picks up that data.
    if (this.#pumping) return;
    this.#pumping = true;
    try {
      for (const stream of this.#ready) {
        if (this.#networkFull || this.#window <= 0 || this.#closed) break;
        this.#ready.delete(stream);
        if (stream.window > 0) this.#sendFrame(stream);
      }
    } finally {
      this.#pumping = false;
    }
    if (this.#notBegun.size > 0) this.#beginCalls();
  }

  #sendFrame(stream: ServerStream): void {
    this.#heldBytes -= stream.heldBytes;
    let bytes: Uint8Array;
    try {
      bytes = stream.take(Math.min(maxFrameBytes, stream.window, this.#window));
    } catch (error) {
      // Producing the rest of the response failed.
      this.#heldBytes += stream.heldBytes;
      this.#owner.failed(`stream ${stream.id}`, error);
      this.resetStream(stream, errorCode.internal);
      return;
    }
    this.#heldBytes += stream.heldBytes;
    this.#controlFrames = 0;
    this.#out.data(stream.id, bytes);
    this.#wantFlush();
    this.#window -= bytes.length;
    stream.window -= bytes.length;
    if (this.#out.length > streamHighWaterBytes) this.flush();
    if (stream.queuedBytes > 0) this.#ready.add(stream);
    else if (stream.ending) this.#sendEnd(stream, stream.ending);
    else stream.drained();
  }

  #beginCalls(): void {
    for (const call of this.#notBegun) {
      if (this.#heldBytes > maxConnectionOutputBytes / 2) return;
      this.#notBegun.delete(call);
      call.start();
    }
  }

  #forget(stream: ServerStream, cancelled: boolean): void {
    this.#streams.delete(stream.id);
    this.#ready.delete(stream);
    this.#heldBytes -= stream.heldBytes;
    if (stream instanceof Call) this.#notBegun.delete(stream);
    stream.close(cancelled);
    this.#closeIfDrained();
  }

  #closeIfDrained(): void {
    if (!this.#draining || this.#streams.size > 0 || this.#closed) return;
    this.flush();
    this.#closed = true;
    this.#owner.close();
  }

  /**
   * Limits frames that require an ack, since they cost the client nothing. Sending a response resets the count, because
   * clients measure bandwidth with a ping whenever data arrives.
   */
  #admitControlFrame(): boolean {
    if (++this.#controlFrames <= maxControlFrames) return true;
    this.#goAway(errorCode.calm, 'the client sent too many PING or SETTINGS frames');
    return false;
  }

  #goAway(code: number, reason: string): void {
    if (this.#closed) return;
    this.#out.goAway(this.#lastStream, code, reason);
    this.flush();
    this.#owner.close();
    this.lost();
  }

  #wantFlush(): void {
    if (this.#flushWanted) return;
    this.#flushWanted = true;
    this.#owner.wantsFlush(this);
  }
}

/** Returns the stream dependency in the priority fields at `start`. */
function dependency(buffer: Buffer, start: number): number {
  return buffer.readUInt32BE(start) & maxWindowBytes;
}
