/** The send queue of one stream. For a lazily generated message, only the next chunk is in memory. */
import { isPieces, type Message } from './pieces.ts';

export class Outbox {
  readonly #waiting: Message[] = [];
  #current: Uint8Array | undefined;
  #pieces: Iterator<Uint8Array> | undefined;
  #heldByPieces = 0;
  /** The number of bytes still to send. */
  bytes = 0;
  /** The memory that the queue occupies. */
  heldBytes = 0;

  push(message: Message): void {
    this.#waiting.push(message);
    this.bytes += message.length;
    this.heldBytes += heldBy(message);
  }

  /** Returns up to `max` of the next bytes, which are valid until the next call. The queue must not be empty. */
  take(max: number): Uint8Array {
    const current = this.#current ?? this.#next();
    const taken = current.length <= max ? current : current.subarray(0, max);
    this.#current = taken === current ? undefined : current.subarray(max);
    this.bytes -= taken.length;
    if (!this.#pieces) this.heldBytes -= taken.length;
    else if (this.bytes === 0) this.#endPieces();
    return taken;
  }

  #next(): Uint8Array {
    if (this.#pieces) {
      const { done, value } = this.#pieces.next();
      if (!done) return value;
      this.#endPieces();
    }
    const message = this.#waiting.shift()!;
    if (!isPieces(message)) return message;
    this.#pieces = message.read();
    this.#heldByPieces = message.heldBytes;
    return this.#next();
  }

  #endPieces(): void {
    this.heldBytes -= this.#heldByPieces;
    this.#pieces = undefined;
  }
}

function heldBy(message: Message): number {
  return isPieces(message) ? message.heldBytes : message.length;
}
