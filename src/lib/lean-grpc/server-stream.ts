/** The connection's state for each stream, which is a gRPC call or a plain HTTP request. */
import { defaultWindowBytes } from './frames.ts';
import { Outbox } from './outbox.ts';
import type { Message } from './pieces.ts';
import type { GrpcStatus } from './status.ts';

export interface Ending {
  readonly status: GrpcStatus;
  readonly message: string;
}

/** A buffered part of a request costs about 100 bytes beyond its content, so parts smaller than this are joined. */
const minPartBytes = 1_024;

/** Appends a copy of `bytes` to `parts`. Copying prevents a few bytes from keeping a whole network buffer alive. */
export function keepPart(parts: Buffer[], bytes: Buffer): void {
  const last = parts.at(-1);
  const joins = last !== undefined && last.length < minPartBytes;
  if (joins) parts.pop();
  // Allocates outside the Buffer pool of Node.js, where one part would keep the whole pool alive.
  const part = Buffer.allocUnsafeSlow((joins ? last.length : 0) + bytes.length);
  bytes.copy(part, joins ? last.copy(part) : 0);
  parts.push(part);
}

export abstract class ServerStream {
  abstract readonly isGrpc: boolean;
  readonly id: number;
  /** The remaining send window, in bytes. */
  window = defaultWindowBytes;
  #outbox: Outbox | undefined;
  headSent = false;
  /** The status to send once the queue is empty. */
  ending: Ending | undefined;
  /** The bytes of the request's `content-length` that have not arrived yet; undefined without that header. */
  expectedBytes: number | undefined;
  remoteEnded = false;
  ended = false;

  constructor(id: number) {
    this.id = id;
  }

  /** The response bytes that are waiting to be sent. */
  get queuedBytes(): number {
    return this.#outbox?.bytes ?? 0;
  }

  /** The memory that the queued responses occupy. */
  get heldBytes(): number {
    return this.#outbox?.heldBytes ?? 0;
  }

  queue(message: Message): void {
    this.#outbox ??= new Outbox();
    this.#outbox.push(message);
  }

  /** Takes the next bytes from the send queue. */
  take(maxBytes: number): Uint8Array {
    return this.#outbox!.take(maxBytes);
  }

  /** Receives request data. `windowBytes` is its size for flow control, including padding. */
  abstract receive(bytes: Buffer, windowBytes: number): void;
  abstract halfClosed(): void;
  /** Called when the send queue becomes empty, unless the stream is ending. */
  abstract drained(): void;
  /**
   * Called once by the connection, when the response is complete, the stream is reset or the connection ends.
   * `cancelled` is false only in the first case.
   */
  abstract close(cancelled: boolean): void;
}
