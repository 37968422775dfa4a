/**
 * The size of a frame header. On the wire, each message follows a one-byte compression flag and its length in four
 * bytes.
 */
import type { Readable } from 'node:stream';
import { ApiError } from '../../api/status.ts';

export const headBytes = 5;
/** The maximum size of a request message, the same as that of a REST body. */
export const maxMessageBytes = 3 * 1024 * 1024;

export function frameOf(message: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(headBytes + message.length);
  frame[0] = 0;
  frame.writeUInt32BE(message.length, 1);
  frame.set(message, headBytes);
  return frame;
}

const head = Buffer.alloc(headBytes);

/** Returns the frame header for a message of this length. The buffer is valid until the next call. */
export function frameHead(bytes: number): Buffer {
  head.writeUInt32BE(bytes, 1);
  return head;
}

/** Frames several messages into one buffer. */
export function framesOf(messages: readonly Uint8Array[]): Buffer {
  if (messages.length === 1) return frameOf(messages[0]!);
  const frames = Buffer.allocUnsafe(messages.reduce((sum, { length }) => sum + headBytes + length, 0));
  let at = 0;
  for (const message of messages) {
    frames[at] = 0;
    frames.writeUInt32BE(message.length, at + 1);
    frames.set(message, at + headBytes);
    at += headBytes + message.length;
  }
  return frames;
}

/** Reassembles messages from chunks of any size. */
export class MessageReader {
  #parts: Buffer[] = [];
  #bytes = 0;
  /** The number of buffered bytes needed before parsing can continue. */
  #neededBytes = headBytes;
  /** The remaining bytes of an oversized message that is being skipped. */
  #passedOverBytes = 0;

  /**
   * Returns the completed messages, with undefined in place of an oversized one.
   *
   * @throws ApiError
   */
  take(chunk: Buffer): (Buffer | undefined)[] {
    const passed = Math.min(chunk.length, this.#passedOverBytes);
    this.#passedOverBytes -= passed;
    this.#parts.push(passed === 0 ? chunk : chunk.subarray(passed));
    this.#bytes += chunk.length - passed;
    if (this.#bytes < this.#neededBytes) return [];
    const messages: (Buffer | undefined)[] = [];
    let rest = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts);
    this.#neededBytes = headBytes;
    while (rest.length >= headBytes) {
      if (rest[0] !== 0) throw compressed();
      const end = headBytes + rest.readUInt32BE(1);
      if (end > headBytes + maxMessageBytes) {
        messages.push(undefined);
        this.#passedOverBytes = Math.max(0, end - rest.length);
      } else if (rest.length < end) {
        this.#neededBytes = end;
        break;
      } else messages.push(rest.subarray(headBytes, end));
      rest = rest.subarray(end);
    }
    this.#parts = rest.length === 0 ? [] : [rest];
    this.#bytes = rest.length;
    return messages;
  }

  /**
   * Marks the end of the input.
   *
   * @throws ApiError if the last message is incomplete
   */
  end(): void {
    if (this.#bytes + this.#passedOverBytes > 0)
      throw new ApiError('BadRequest', 'the last request message is incomplete');
  }
}

/**
 * Yields the messages of a request as they arrive.
 *
 * @throws ApiError
 */
export async function* messagesOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer, undefined> {
  const reader = new MessageReader();
  for await (const chunk of chunks)
    for (const message of reader.take(chunk)) {
      if (!message) throw tooLarge();
      yield message;
    }
  reader.end();
}

/**
 * Reads the single message of a request.
 *
 * @throws ApiError
 */
export async function readMessage(request: Readable): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  // Listens to stream events, because an async iterator would double the cost of reading.
  await new Promise<void>((resolve, reject) => {
    request.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      // An oversized request is read to its end, so that the client receives the error.
      if (bytes <= headBytes + maxMessageBytes) chunks.push(chunk);
      else chunks.length = 0;
    });
    request.once('end', resolve);
    request.once('error', reject);
    request.once('close', () => reject(new ApiError('BadRequest', 'the request was aborted')));
  });
  if (bytes > headBytes + maxMessageBytes) throw tooLarge();
  const whole = chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
  if (whole.length === 0)
    throw new ApiError('BadRequest', 'this method takes exactly one request message, but none was sent');
  if (whole[0] !== 0) throw compressed();
  if (whole.length < headBytes || whole.length < headBytes + whole.readUInt32BE(1))
    throw new ApiError('BadRequest', 'the request message is incomplete');
  if (whole.length > headBytes + whole.readUInt32BE(1))
    throw new ApiError('BadRequest', 'this method takes exactly one request message, but several were sent');
  return whole.subarray(headBytes);
}

export const tooLarge = (): ApiError =>
  new ApiError('RequestEntityTooLarge', `the request message is larger than the limit of ${maxMessageBytes} bytes`);
const compressed = () =>
  new ApiError(
    'UnsupportedMediaType',
    'the request message is compressed, but grpc-encoding is missing or is "identity"',
  );
