/**
 * A message too large to hold in memory at once. Its length is known, and its bytes are generated as the client reads
 * them. The source data must not change meanwhile.
 */
export interface Pieces {
  readonly length: number;
  /** The approximate memory that the message retains until it is sent. */
  readonly heldBytes: number;
  /** Each chunk is valid until the next one is requested. */
  read(): Iterator<Uint8Array>;
}

export type Message = Uint8Array | Pieces;

export function isPieces(message: Message): message is Pieces {
  return 'read' in message;
}
