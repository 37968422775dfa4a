/** What a connection keeps of each stream that it answers on: a gRPC call, or a plain HTTP request. */
import { defaultWindowBytes } from './frames.ts';
import { Outbox } from './outbox.ts';
import type { Message } from './pieces.ts';
import type { GrpcStatus } from './status.ts';

export interface Ending {
  readonly status: GrpcStatus;
  readonly message: string;
}

/** A part costs about 100 bytes beyond its content, so smaller ones are joined. */
const minPartBytes = 1_024;

/** Appends a copy of some of a request's bytes: a few bytes must not keep a whole network buffer alive. */
export function keepPart(parts: Buffer[], bytes: Buffer): void {
  const last = parts.at(-1);
  const joins = last !== undefined && last.length < minPartBytes;
  if (joins) parts.pop();
  // Not from Node's pool, where one part would keep the whole slab alive.
  const part = Buffer.allocUnsafeSlow((joins ? last.length : 0) + bytes.length);
  bytes.copy(part, joins ? last.copy(part) : 0);
  parts.push(part);
}

export abstract class ServerStream {
  abstract readonly isGrpc: boolean;
  readonly id: number;
  /** So much more may be sent on it. */
  window = defaultWindowBytes;
  #outbox: Outbox | undefined;
  headSent = false;
  /** How it ends when nothing waits to be sent any more. */
  ending: Ending | undefined;
  /** What is still to come of the request's `content-length`, if it has one. */
  expectedBytes: number | undefined;
  remoteEnded = false;
  ended = false;

  constructor(id: number) {
    this.id = id;
  }

  /** Answers that wait for the client. */
  get queuedBytes(): number {
    return this.#outbox?.bytes ?? 0;
  }

  /** What they take of this machine's memory. */
  get heldBytes(): number {
    return this.#outbox?.heldBytes ?? 0;
  }

  queue(message: Message): void {
    this.#outbox ??= new Outbox();
    this.#outbox.push(message);
  }

  /** Of what waits. */
  take(maxBytes: number): Uint8Array {
    return this.#outbox!.take(maxBytes);
  }

  /** Some of the request's bytes. `windowBytes`: what they count for flow control. */
  abstract receive(bytes: Buffer, windowBytes: number): void;
  abstract halfClosed(): void;
  /** Nothing waits to be sent any more. */
  abstract drained(): void;
  /** The connection calls it once, when nothing of this stream will follow in either direction. */
  abstract close(cancelled: boolean): void;
}
